package io.backstay.cli.point;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.LocalTimeFormat;
import io.backstay.client.point.LocatedPoint;
import io.backstay.model.BackstayException;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.workflow.core.PointSelector;
import java.io.IOException;
import java.time.Instant;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Option;

/** Options shared by all commands that select a point. */
public final class PointOptions {

  @ArgGroup private SelectorOptions selector = new SelectorOptions();

  static final class SelectorOptions {
    @Option(names = "--gid", paramLabel = "G", description = "The point with this generation id.")
    private Long gid;

    @Option(
        names = "--at",
        paramLabel = "TIME",
        description =
            "The volume as it was at this time: '2026-11-21 08:00' (local time unless you add"
                + " an offset) or 2026-11-21T08:00:00Z.")
    private String at;

    @Option(names = "--label", paramLabel = "L", description = "The point with this label.")
    private String label;
  }

  @Option(
      names = "--max-gap",
      paramLabel = "D",
      description =
          "With --at: accept a point if the first write that it lacks is at most this long before"
              + " the requested time: 90s, 15m, 2h, 1d. Default: twice the interval between points.")
  private String maxGap;

  /**
   * @throws IllegalArgumentException with a message that explains the valid values
   */
  public PointSelector selector(CliContext cliContext) {
    Instant moment =
        selector.at == null
            ? null
            : LocalTimeFormat.systemDefault().parse(selector.at, cliContext.env().now());
    return new PointSelector(selector.gid, moment, selector.label, maxGap);
  }

  boolean isSpecified() {
    return selector.gid != null || selector.at != null || selector.label != null || maxGap != null;
  }

  /** Finds the point; warns if an archive other than the chosen one may have a newer point. */
  public LocatedPoint resolvePoint(CliContext cliContext, String volume, String archive)
      throws BackstayException, IOException, InterruptedException {
    PointSelector wanted = selector(cliContext);
    LocatedPoint found = cliContext.client().points().resolve(volume, wanted, archive);
    found.source().newer().ifPresent(newer -> cliContext.printProgress(newer.description()));
    found
        .source()
        .unreachable()
        .ifPresent(
            primary -> cliContext.printProgress(RestoreArchiveChoice.unreachableWarning(primary)));
    return found;
  }
}

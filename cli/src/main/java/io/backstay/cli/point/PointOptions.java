package io.backstay.cli.point;

import io.backstay.cli.command.Shell;
import io.backstay.cli.terminal.LocalTime;
import io.backstay.client.point.FoundPoint;
import io.backstay.model.RefusedException;
import io.backstay.policy.PointSource;
import io.backstay.workflow.core.WhichPoint;
import java.io.IOException;
import java.time.Instant;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Option;

/** Options shared by all commands that select a point. */
public final class PointOptions {

  @ArgGroup private Which which = new Which();

  static final class Which {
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
          "With --at: accept a point that precedes the requested time by up to this interval,"
              + " even if there were writes in between: 90s, 15m, 2h, 1d. Default: twice the"
              + " interval between points.")
  private String maxGap;

  /**
   * @throws IllegalArgumentException with a message that explains the valid values
   */
  public WhichPoint which(Shell shell) {
    Instant moment =
        which.at == null ? null : LocalTime.ofThisMachine().read(which.at, shell.time().now());
    return new WhichPoint(which.gid, moment, which.label, maxGap);
  }

  boolean isGiven() {
    return which.gid != null || which.at != null || which.label != null || maxGap != null;
  }

  /** Finds the point; warns if an archive other than the chosen one may have a newer point. */
  public FoundPoint find(Shell shell, String volume, String archive)
      throws RefusedException, IOException, InterruptedException {
    WhichPoint wanted = which(shell);
    FoundPoint found = shell.client().points().find(volume, wanted, archive);
    found.source().newer().ifPresent(newer -> shell.note(newer.words()));
    found.source().away().ifPresent(primary -> shell.note(PointSource.words(primary)));
    return found;
  }
}

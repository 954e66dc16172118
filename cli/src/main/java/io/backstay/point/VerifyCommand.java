package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.VolumeCommand;
import io.backstay.group.GroupFile;
import io.backstay.terminal.Failure;
import io.backstay.terminal.ResultText;
import io.backstay.workflow.VerifyRestore;
import io.backstay.workflow.VerifySource;
import io.backstay.workflow.WhichPoint;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code verify}: reads a point as a restore would, and compares all checksums. */
@Command(
    name = "verify",
    description =
        "Read a point and compare all checksums, as a restore would. Damage is listed, "
            + "and the exit code is 9. Default: the newest point. With --source, compare the "
            + "archive with the volume itself, while clients use it.",
    footer = {
      "  backstay verify vol0 --gid 7",
      "  backstay verify vol0 --label before-upgrade",
      "  backstay verify vol0 --at '2026-11-21 08:00'",
      "  backstay verify vol0 --source"
    })
public final class VerifyCommand extends VolumeCommand {
  @Mixin private PointOptions point;

  @Option(
      names = "--source",
      description =
          "Prove that a restore would give what the volume has now. Exit code 9: they differ. "
              + "Exit code 3: nothing is proven, because the source of a plain volume was written "
              + "to.")
  private boolean source;

  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "Use this archive instead of the primary one.")
  private String archive;

  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description = "For --source: maximum rate, such as 100MiB/s.")
  private String rateLimit;

  @Option(names = "--detach", description = "Start the run and return at once.")
  private boolean detach;

  @Override
  public Integer call() throws Exception {
    WhichPoint which = point.which(shell);
    if (source) return compare(which);
    if (rateLimit != null)
      throw new IllegalArgumentException("--rate-limit is for verify --source only");
    VerifyRestore.Input input =
        new VerifyRestore.Input(
            volume, which.gid(), which.at(), which.label(), which.maxGap(), archive);
    return RunStarter.start(shell, input, RunStarter.Stay.of(detach), VerifyCommand::text);
  }

  private int compare(WhichPoint which) throws Exception {
    if (!which.equals(new WhichPoint(null, null, null, null)))
      throw new IllegalArgumentException(
          "--source compares the volume as it is now: leave out --gid, --at, --label and"
              + " --max-gap");
    VerifySource.Input input = new VerifySource.Input(volume, archive, rateLimit);
    if (detach)
      return RunStarter.start(shell, input, RunStarter.Stay.DETACH, VerifyCommand::sourceText);
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      ObjectNode result = new RunStarter(shell, connection, group).complete(input);
      shell.output().object(result, () -> sourceText(result));
      return result.path("proven").asBoolean() ? 0 : Failure.EXIT_PARTIAL;
    }
  }

  public static String text(ObjectNode result) {
    return ResultText.of(
        result,
        "{volume}: gid {gid} ({time:time}%s) is right, {bytesCompared:bytes} compared, {seconds:s}"
            .formatted(RestoreCommand.gap(result)));
  }

  /** The text for a comparison with the source. */
  public static String sourceText(ObjectNode result) {
    return ResultText.of(
        result,
        result.path("proven").asBoolean()
            ? "{volume}: {archive} has the same data as the source at gid {gid} ({time:time}),"
                + " {bytesCompared:bytes} compared, {seconds:s}"
            : "{volume}: it is not proven that {archive} has the same data as the source at gid {gid}"
                + " ({time:time}), {bytesCompared:bytes} compared, {seconds:s}: {reason}");
  }
}

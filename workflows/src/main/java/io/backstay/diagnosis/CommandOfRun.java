package io.backstay.diagnosis;

import io.backstay.workflow.AddVolume;
import io.backstay.workflow.ChangePrimary;
import io.backstay.workflow.ChangeStandby;
import io.backstay.workflow.FullBackup;
import io.backstay.workflow.HashBackup;
import io.backstay.workflow.Heal;
import io.backstay.workflow.Replicate;
import io.backstay.workflow.Resize;
import io.backstay.workflow.Restore;
import io.backstay.workflow.RestoreDrill;
import io.backstay.workflow.RestoreSource;
import io.backstay.workflow.RunInput;
import io.backstay.workflow.SetRetention;
import io.backstay.workflow.SetVolume;
import io.backstay.workflow.Snapshot;
import io.backstay.workflow.SwitchTarget;
import io.backstay.workflow.Synchronize;
import io.backstay.workflow.VerifyRestore;
import io.backstay.workflow.VerifySource;
import java.util.Locale;

/** Returns the command that starts the same run. Supports all runs that a diagnosis proposes. */
final class CommandOfRun {
  private CommandOfRun() {}

  static String of(RunInput run) {
    return "backstay "
        + switch (run) {
          case AddVolume.Input its -> add(its);
          case SetVolume.Input its ->
              "volume set "
                  + its.volume()
                  + option("--on-log-full", its.onLogFull())
                  + option("--release-on", its.releaseOn());
          case Resize.Input its ->
              "volume resize %s --size %d".formatted(its.volume(), its.sizeBytes());
          case ChangeStandby.Input its ->
              "volume standby %s %s --on %s%s"
                  .formatted(
                      its.remove() ? "remove" : "add",
                      its.volume(),
                      its.storage(),
                      its.gone() ? " --gone" : "");
          case SwitchTarget.Input its -> "target set %s %s --yes".formatted(its.volume(), its.to());
          case Replicate.Input its ->
              "replicate %s --to %s%s"
                  .formatted(its.volume(), its.to(), option("--archive", its.archive()));
          case ChangePrimary.Input its ->
              "primary set %s %s%s"
                  .formatted(its.volume(), its.to(), its.acceptGap() ? " --accept-gap" : "");
          case Synchronize.Input its ->
              "synchronize %s --archive %s%s"
                  .formatted(its.volume(), its.archive(), its.stop() ? " --stop" : "");
          case HashBackup.Input its ->
              "backup hash " + its.volume() + option("--archive", its.archive());
          case FullBackup.Input its ->
              "backup full " + its.volume() + option("--archive", its.archive());
          case Heal.Input its -> "heal " + its.volume() + option("--archive", its.archive());
          case RestoreSource.Input its ->
              "restore %s --in-place%s".formatted(its.volume(), option("--archive", its.archive()));
          case Restore.Input its ->
              "restore %s%s%s"
                  .formatted(
                      its.volume(), option("--to", its.to()), option("--archive", its.archive()));
          case SetRetention.Input its ->
              "retain set %s%s %s"
                  .formatted(
                      its.volume(),
                      option("--archive", its.archive()),
                      CopyRetention.options(its.policy()));
          case Snapshot.Input its -> "snapshot take " + its.volume();
          case RestoreDrill.Input its -> "drill restore --volume " + its.volume();
          case VerifyRestore.Input its -> "verify " + its.volume();
          case VerifySource.Input its -> "verify %s --source".formatted(its.volume());
          default -> throw new IllegalArgumentException(run.workflowType() + " repairs nothing");
        };
  }

  private static String add(AddVolume.Input run) {
    return "volume add %s --kind %s%s%s%s --on %s --archive %s"
        .formatted(
            run.volume(),
            run.kind().word(),
            option("--size", run.sizeBytes()),
            option("--device", run.device()),
            option("--log", run.log()),
            run.storage(),
            String.join(",", run.archives()));
  }

  /**
   * @param value null if the option is not given
   */
  private static String option(String name, Object value) {
    if (value == null) return "";
    String word = value instanceof Enum<?> ? value.toString().toLowerCase(Locale.ROOT) : "" + value;
    return " %s %s".formatted(name, quoted(word));
  }

  /** Quotes a value so that a shell reads it as one word. */
  static String quoted(String path) {
    return path.matches("[\\w/.:=+,@-]+") ? path : "'" + path.replace("'", "'\\''") + "'";
  }
}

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
import io.backstay.workflow.VerifyAll;
import io.backstay.workflow.VerifyRestore;
import io.backstay.workflow.VerifySource;
import java.util.Locale;

final class CommandOfRun {
  private CommandOfRun() {}

  static String of(RunInput<?> run) {
    return "backstay "
        + switch (run) {
          case AddVolume.Input input -> add(input);
          case SetVolume.Input input ->
              "volume set "
                  + input.volume()
                  + option("--on-log-full", input.onLogFull())
                  + option("--release-on", input.releaseOn());
          case Resize.Input input ->
              "volume resize %s --size %d".formatted(input.volume(), input.sizeBytes());
          case ChangeStandby.Input input ->
              "volume standby %s %s --on %s%s"
                  .formatted(
                      input.remove() ? "remove" : "add",
                      input.volume(),
                      input.storage(),
                      input.gone() ? " --gone" : "");
          case SwitchTarget.Input input ->
              "target set %s %s --yes".formatted(input.volume(), input.to());
          case Replicate.Input input ->
              "replicate %s --to %s%s"
                  .formatted(input.volume(), input.to(), option("--archive", input.archive()));
          case ChangePrimary.Input input ->
              "primary set %s %s%s"
                  .formatted(input.volume(), input.to(), input.acceptGap() ? " --accept-gap" : "");
          case Synchronize.Input input ->
              "synchronize %s --archive %s%s"
                  .formatted(input.volume(), input.archive(), input.stop() ? " --stop" : "");
          case HashBackup.Input input ->
              "backup hash " + input.volume() + option("--archive", input.archive());
          case FullBackup.Input input ->
              "backup full " + input.volume() + option("--archive", input.archive());
          case Heal.Input input -> "heal " + input.volume() + option("--archive", input.archive());
          case RestoreSource.Input input ->
              "restore %s --in-place%s"
                  .formatted(input.volume(), option("--archive", input.archive()));
          case Restore.Input input ->
              "restore %s%s%s"
                  .formatted(
                      input.volume(),
                      option("--to", input.to()),
                      option("--archive", input.archive()));
          case SetRetention.Input input ->
              "retain set %s%s %s"
                  .formatted(
                      input.volume(),
                      option("--archive", input.archive()),
                      CopyRetention.options(input.policy()));
          case Snapshot.Input input -> "snapshot take " + input.volume();
          case RestoreDrill.Input input ->
              "drill restore --volume " + input.volume() + option("--archive", input.archive());
          case VerifyAll.Input input -> "verify --full" + option("--archive", input.archive());
          case VerifyRestore.Input input ->
              "verify " + input.volume() + option("--archive", input.archive());
          case VerifySource.Input input -> "verify %s --source".formatted(input.volume());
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

  private static String option(String name, Object value) {
    if (value == null) return "";
    String word = value instanceof Enum<?> ? value.toString().toLowerCase(Locale.ROOT) : "" + value;
    return " %s %s".formatted(name, quoted(word));
  }

  static String quoted(String path) {
    return path.matches("[\\w/.:=+,@-]+") ? path : "'" + path.replace("'", "'\\''") + "'";
  }
}

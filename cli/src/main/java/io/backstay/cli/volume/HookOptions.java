package io.backstay.cli.volume;

import io.backstay.cli.command.CliContext;
import io.backstay.device.ProgramRunner;
import io.backstay.hook.HookRegistry;
import io.backstay.hook.HookRegistry.Hook;
import io.backstay.host.group.ServerSettingsStore;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import picocli.CommandLine.Option;

/** The options of {@code volume set} for hooks, which are stored on the storage server's host. */
final class HookOptions {
  @Option(
      names = "--before-cut",
      paramLabel = "LINE",
      description =
          "Shell command to run before the cut (the moment that a backup or snapshot captures),"
              + " for example to flush a database. If the command fails, no backup is made.")
  private String before;

  @Option(
      names = "--after-cut",
      paramLabel = "LINE",
      description =
          "Shell command to run immediately after the cut, even if a step failed or the"
              + " storage server was killed.")
  private String after;

  @Option(names = "--remove-hooks", description = "Remove both hooks.")
  private boolean removes;

  /** Changes the specified hooks, and returns the new setting. */
  Hook apply(CliContext cliContext, String volume)
      throws IOException, BackstayException, InterruptedException {
    if (removes && (before != null || after != null))
      throw new IllegalArgumentException("--remove-hooks cannot be combined with other options");
    VolumeRecord record = cliContext.client().volumes().catalogRecord(volume);
    HookRegistry hooks = hooks(cliContext, record);
    Hook base = removes ? none(record) : find(hooks, record);
    Hook changed =
        new Hook(
            volume,
            record.device(),
            before != null ? before : base.beforeCut(),
            after != null ? after : base.afterCut());
    hooks.set(changed);
    return changed;
  }

  static Hook current(CliContext cliContext, String volume)
      throws IOException, BackstayException, InterruptedException {
    VolumeRecord record = cliContext.client().volumes().catalogRecord(volume);
    return find(hooks(cliContext, record), record);
  }

  private static Hook find(HookRegistry hooks, VolumeRecord record) throws IOException {
    return hooks.all().stream()
        .filter(hook -> hook.volume().equals(record.volume()))
        .findFirst()
        .orElse(none(record));
  }

  private static Hook none(VolumeRecord record) {
    return new Hook(record.volume(), record.device(), "", "");
  }

  private static HookRegistry hooks(CliContext cliContext, VolumeRecord record)
      throws IOException, BackstayException {
    if (Files.exists(cliContext.layout().serverConfigFile(record.storage())))
      return new ServerSettingsStore(cliContext.layout())
          .hooks(record.storage(), new ProgramRunner(cliContext.searchPath()));
    throw ErrorCode.UNSUPPORTED
        .exception("the volume's storage server is not on this host")
        .attempted("access the backup hooks of " + record.volume())
        .found(record.storage() + " is on another host")
        .next("run this command on that host");
  }

  static String text(Hook hook) {
    if (hook.isEmpty()) return hook.volume() + ": no commands run before or after a backup's cut";
    return "%s: before: %s%n%s: after: %s"
        .formatted(hook.volume(), orNone(hook.beforeCut()), hook.volume(), orNone(hook.afterCut()));
  }

  private static String orNone(String line) {
    return line.isEmpty() ? "nothing" : line;
  }
}

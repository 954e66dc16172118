package io.backstay.cli.volume;

import io.backstay.cli.command.VolumeCommand;
import io.backstay.device.Tools;
import io.backstay.host.hook.Hooks;
import io.backstay.host.hook.Hooks.Hook;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code volume hook}. */
@Command(
    name = "hook",
    description = {
      "Set commands that run before and after the cut (the moment that a backup or snapshot"
          + " captures), for example to flush a database. Replaces the previous setting. Without"
          + " options, shows the current setting.",
      "The storage server runs these commands with its own privileges, so you can set them"
          + " only on that server's host."
    },
    footer = {
      "  backstay volume hook db --before-cut 'psql -c CHECKPOINT'",
      "  backstay volume hook db --before-cut '/root/lock-db' --after-cut '/root/unlock-db'",
      "  backstay volume hook db --remove"
    })
public final class HookOptions extends VolumeCommand {
  @Option(
      names = "--before-cut",
      paramLabel = "LINE",
      description =
          "Shell command to run before the cut. If the command fails, no backup is" + " made.")
  private String before;

  @Option(
      names = "--after-cut",
      paramLabel = "LINE",
      description =
          "Shell command to run immediately after the cut, even if a step failed or the"
              + " storage server was killed.")
  private String after;

  @Option(names = "--remove", description = "Remove both commands.")
  private boolean removes;

  @Override
  public Integer call() throws Exception {
    boolean changes = before != null || after != null;
    if (changes && removes)
      throw new IllegalArgumentException("--remove cannot be combined with other options");
    ProtectionRecord record = shell.client().volumes().record(volume);
    Hooks hooks = Hooks.of(new Tools(shell.path()), directory(record));
    if (changes || removes) hooks.set(new Hook(volume, record.device(), before, after));
    Hook hook =
        hooks.all().stream()
            .filter(one -> one.volume().equals(volume))
            .findFirst()
            .orElse(new Hook(volume, record.device(), "", ""));
    shell.output().object(hook, () -> text(hook));
    return 0;
  }

  private Path directory(ProtectionRecord record) throws IOException, RefusedException {
    Path config = shell.layout().config(record.storage());
    if (Files.exists(config)) return Path.of(ServerConfig.read(config).directory());
    throw new RefusedException(
        Refusal.of(RefusalCode.UNSUPPORTED, "the volume's storage server is not on this host")
            .attempted("set the backup hooks for " + volume)
            .found(record.storage() + " is on another host")
            .next("run this command on that host"));
  }

  private static String text(Hook hook) {
    if (hook.isEmpty()) return hook.volume() + ": no commands run before or after a backup's cut";
    return "%s: before: %s%n%s: after: %s"
        .formatted(hook.volume(), orNone(hook.beforeCut()), hook.volume(), orNone(hook.afterCut()));
  }

  private static String orNone(String line) {
    return line.isEmpty() ? "nothing" : line;
  }
}

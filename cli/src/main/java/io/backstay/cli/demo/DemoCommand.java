package io.backstay.cli.demo;

import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.command.Shell;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code demo}: shows the main features on this host. */
@Command(
    name = "demo",
    description =
        "Show what Backstay does. The demo starts a group, backs up a volume that contains a"
            + " file system, kills the archive midway, then restores the volume and compares the"
            + " data. Next, it destroys a file system on a logged volume and restores the volume to"
            + " the moment before the damage. Finally, a schedule copies both volumes to a second"
            + " archive. Everything is stopped at the end, unless you specify --keep. The first run"
            + " installs a Temporal server.",
    footer = {
      "  backstay demo",
      "  backstay demo --keep --dir /srv/demo",
      "  backstay demo --plain"
    })
public final class DemoCommand implements Callable<Integer> {
  private final Shell shell;
  private final CommandRunner commands;

  @Option(
      names = "--keep",
      description = "Leave the group running so that you can try more commands.")
  private boolean keep;

  @Option(names = "--plain", description = "Run only the plain volume part of the demo.")
  private boolean plain;

  public DemoCommand(Shell shell, CommandRunner commands) {
    this.shell = shell;
    this.commands = commands;
  }

  @Override
  public Integer call() throws Exception {
    Narration narration = new Narration(shell);
    Optional<Path> wanted = shell.chosenDirectory();
    try (DemoDirectory place = DemoDirectory.prepare(shell, wanted, keep, narration::step)) {
      Demo.Proof proof =
          new Demo(shell, commands, place, narration).run(plain ? Demo.Acts.PLAIN : Demo.Acts.ALL);
      narration.end(proof, place);
      shell.output().object(proof, () -> "");
    }
    return 0;
  }
}

package io.backstay.host.group;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * On hosts with systemd, each process of the group runs as its own unit, in a slice named after the
 * process. If a process runs out of memory, systemd does not stop the others, and logging out stops
 * none of them. An administrator can limit a process with {@code systemctl set-property
 * backstay-a0.slice MemoryMax=4G}.
 *
 * @param enabled whether systemd manages this host and lets this user create units
 */
public record SystemdSlices(boolean enabled) {

  public static SystemdSlices detect() {
    return new SystemdSlices(
        Files.isDirectory(Path.of("/run/systemd/system"))
            && Files.isExecutable(Path.of("/usr/bin/systemd-run"))
            && "root".equals(System.getProperty("user.name")));
  }

  /** The command that starts this process in its slice. The process id stays the same. */
  public List<String> wrapCommand(String name, List<String> command) {
    if (!enabled) return command;
    List<String> words =
        new ArrayList<>(
            List.of(
                "systemd-run",
                "--scope",
                "--quiet",
                "--collect",
                "--slice=backstay-%s.slice".formatted(name),
                "--description=Backstay " + name,
                // At host shutdown, backstay.service stops the processes in the right order.
                "--property=Before=backstay.service",
                "--"));
    words.addAll(command);
    return List.copyOf(words);
  }
}

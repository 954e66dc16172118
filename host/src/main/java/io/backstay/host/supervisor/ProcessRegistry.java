package io.backstay.host.supervisor;

import io.backstay.host.group.CrashLog;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.group.ServerSystemUser;
import io.backstay.host.group.Version;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the running processes of a group. The command that starts a process writes its id to a
 * file. If the command was killed before writing the id, the process is found by its arguments,
 * which contain the group's directory.
 */
public final class ProcessRegistry {
  private final GroupLayout layout;
  private final ProcessTable table;

  public ProcessRegistry(GroupLayout layout, ProcessTable table) {
    this.layout = layout;
    this.table = table;
  }

  public Optional<ProcessIdentity> find(String name) {
    return ProcessIdentity.read(layout.processIdentityFile(name))
        .filter(table::isAlive)
        .or(() -> findByArguments(name).stream().findFirst());
  }

  /** All running processes with this name. There are two only if a start was interrupted. */
  List<ProcessIdentity> findAll(String name) {
    return Stream.concat(
            ProcessIdentity.read(layout.processIdentityFile(name)).filter(table::isAlive).stream(),
            findByArguments(name).stream())
        .distinct()
        .toList();
  }

  private List<ProcessIdentity> findByArguments(String name) {
    return table.findByArguments(
        ProcessSpec.identifyingArguments(layout, name), ServerSystemUser.detect(layout, name));
  }

  /** Whether the process runs the same build as we do, as far as we can tell. */
  boolean runsCurrentBuild(ProcessIdentity process) {
    return Version.buildId()
        .map(build -> table.hasArgument(process, "-D%s=%s".formatted(Version.BUILD, build)))
        .orElse(true);
  }

  /** Whether the process was started with the command line that this version would use. */
  boolean hasCurrentCommandLine(String name, ProcessIdentity process) {
    return ProcessSpec.identifyingArguments(layout, name).stream()
        .allMatch(word -> table.hasArgument(process, word));
  }

  /** Clears the crash history of a process that was stopped on purpose. */
  void clearCrashes(String name) {
    new CrashLog(layout).clear(name);
  }

  boolean isStuckExiting(ProcessIdentity process) {
    return table.isStuckExiting(process.pid());
  }

  boolean isAlive(ProcessIdentity process) {
    return table.isAlive(process);
  }

  Optional<ProcessIdentity> register(String name, long pid) throws IOException {
    Optional<ProcessIdentity> process = table.find(pid);
    if (process.isPresent()) process.get().write(layout.processIdentityFile(name));
    return process;
  }
}

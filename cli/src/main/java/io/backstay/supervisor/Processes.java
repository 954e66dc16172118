package io.backstay.supervisor;

import io.backstay.group.CrashLog;
import io.backstay.group.Layout;
import io.backstay.group.Member;
import io.backstay.group.ServerUser;
import io.backstay.terminal.Version;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the running processes of a group. The command that starts a process writes its id to a
 * file. If it was killed before that, the process is found by its arguments, which contain the
 * group's directory.
 */
public final class Processes {
  private final Layout layout;
  private final ProcessTable table;

  public Processes(Layout layout, ProcessTable table) {
    this.layout = layout;
    this.table = table;
  }

  /** The running process of that name. */
  public Optional<ProcessIdentity> find(String name) {
    return ProcessIdentity.read(layout.processFile(name))
        .filter(table::alive)
        .or(() -> marked(name).stream().findFirst());
  }

  /** All running processes of that name. There are two only if a start was interrupted. */
  List<ProcessIdentity> findAll(String name) {
    return Stream.concat(
            ProcessIdentity.read(layout.processFile(name)).filter(table::alive).stream(),
            marked(name).stream())
        .distinct()
        .toList();
  }

  private List<ProcessIdentity> marked(String name) {
    return table.withArguments(Member.mark(layout, name), ServerUser.of(layout, name));
  }

  /** Whether the process runs the same build as this one, as far as that is known. */
  boolean isOfThisBuild(ProcessIdentity process) {
    return Version.build()
        .map(build -> table.hasArgument(process, "-D%s=%s".formatted(Version.BUILD, build)))
        .orElse(true);
  }

  /**
   * Whether the process was started with the present command line. An earlier version may have used
   * another one.
   */
  boolean isStartedAsNow(String name, ProcessIdentity process) {
    return Member.mark(layout, name).stream().allMatch(word -> table.hasArgument(process, word));
  }

  /** A process that was stopped on purpose starts with a clean record (rule G6). */
  void forgetCrashes(String name) {
    new CrashLog(layout).forget(name);
  }

  boolean alive(ProcessIdentity process) {
    return table.alive(process);
  }

  /** Records that this process serves under that name from now on. */
  Optional<ProcessIdentity> record(String name, long pid) throws IOException {
    Optional<ProcessIdentity> process = table.find(pid);
    if (process.isPresent()) process.get().write(layout.processFile(name));
    return process;
  }
}

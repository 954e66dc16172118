package io.backstay.host.supervisor;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** The processes on this host, read from /proc. */
public final class ProcessTable {
  // Positions in /proc/PID/stat, counted from the field after the command's name.
  private static final int STATE = 0;
  private static final int THREADS = 17;
  private static final int START_TICKS = 19;

  private final Path proc;

  ProcessTable(Path proc) {
    this.proc = proc;
  }

  public static ProcessTable ofThisHost() {
    return new ProcessTable(Path.of("/proc"));
  }

  /**
   * The process with this id; empty if there is none or it is a zombie. A process counts as running
   * until its last thread has exited, because the process holds its locks and ports until then.
   */
  public Optional<ProcessIdentity> find(long pid) {
    try {
      String stat = Files.readString(proc.resolve(Long.toString(pid)).resolve("stat"));
      // The name is in parentheses, and may itself contain ") ".
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).trim().split(" ");
      boolean ended = fields[STATE].equals("Z") || fields[STATE].equals("X");
      if (ended && Integer.parseInt(fields[THREADS]) <= 1) return Optional.empty();
      return Optional.of(new ProcessIdentity(pid, Long.parseLong(fields[START_TICKS]), bootId()));
    } catch (IOException | IndexOutOfBoundsException | NumberFormatException e) {
      return Optional.empty();
    }
  }

  /** Whether the process is stopped by a signal such as SIGSTOP. */
  public boolean isSuspended(long pid) {
    return hasState(pid, "T");
  }

  /**
   * Whether the process has exited, but some of its threads have not. A thread cannot end while it
   * waits for a disk.
   */
  public boolean isStuckExiting(long pid) {
    return hasState(pid, "Z") && find(pid).isPresent();
  }

  private boolean hasState(long pid, String state) {
    try {
      String stat = Files.readString(proc.resolve(Long.toString(pid)).resolve("stat"));
      return stat.startsWith(state, stat.lastIndexOf(')') + 2);
    } catch (IOException e) {
      return false;
    }
  }

  /** Average number of runnable processes per processor over the last minute. */
  public double loadPerCpu() {
    try {
      String average = Files.readString(proc.resolve("loadavg")).split(" ")[0];
      return Double.parseDouble(average) / Runtime.getRuntime().availableProcessors();
    } catch (IOException | NumberFormatException e) {
      return 0;
    }
  }

  /** Whether this process is still running. Another process that reuses its id does not count. */
  public boolean isAlive(ProcessIdentity process) {
    return find(process.pid()).filter(process::equals).isPresent();
  }

  /**
   * This user's running processes whose arguments include all these words, lowest id first. Other
   * users and containers are ignored: any user can start a process with a server's arguments, and a
   * container may have a group at the same path. If the supervisor mistook such a process for its
   * server, it would not start the real one.
   */
  public List<ProcessIdentity> findByArguments(List<String> words) {
    return findByArguments(words, Optional.empty());
  }

  /**
   * @param other another user whose processes also count
   */
  List<ProcessIdentity> findByArguments(List<String> words, Optional<String> other) {
    List<ProcessIdentity> found = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(proc, "[0-9]*")) {
      for (Path entry : entries) {
        if (arguments(entry).containsAll(words) && isOurs(entry, other)) {
          find(Long.parseLong(entry.getFileName().toString())).ifPresent(found::add);
        }
      }
    } catch (IOException e) {
      return List.of();
    }
    found.sort(Comparator.comparingLong(ProcessIdentity::pid));
    return found;
  }

  private boolean isOurs(Path entry, Optional<String> other) {
    try {
      UserPrincipal owner = Files.getOwner(entry);
      return (owner.equals(Files.getOwner(Path.of("/proc/self")))
              || other.equals(Optional.of(owner.getName())))
          && container(entry).equals(container(proc.resolve("self")));
    } catch (IOException e) {
      return false; // the process has just exited
    }
  }

  private static Optional<Path> container(Path entry) {
    try {
      return Optional.of(Files.readSymbolicLink(entry.resolve("ns/pid")));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  boolean hasArgument(ProcessIdentity process, String argument) {
    return arguments(proc.resolve(Long.toString(process.pid()))).contains(argument);
  }

  private static List<String> arguments(Path entry) {
    try {
      byte[] line = Files.readAllBytes(entry.resolve("cmdline"));
      return List.of(new String(line, StandardCharsets.UTF_8).split("\0"));
    } catch (IOException e) {
      return List.of();
    }
  }

  private String bootId() throws IOException {
    return Files.readString(proc.resolve("sys/kernel/random/boot_id")).trim();
  }
}

package io.backstay.client.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.platform.TaskFailure;
import io.backstay.wire.CrashSeries;
import io.backstay.wire.Peer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Facts that can only be learned by inspecting this host. Without these facts, an unreachable
 * server counts as unknown, never as lost.
 *
 * @param processes this host's processes by name: the servers, {@link #TEMPORAL}, {@link
 *     #SUPERVISOR} and {@link #UPKEEP}
 * @param load runnable processes per processor
 * @param missing servers whose files are not in their directories, by name
 * @param lost servers whose files are gone, not just on an unmounted disk
 * @param lastSeen when each server of the group last responded to this host
 * @param damagedFiles keys and configuration files that are missing or damaged
 * @param misusedInvitations hosts whose invitation was also used with a different key
 * @param restores directory in which a restore needs no signature
 * @param buckets names of the group's buckets; known only on the first host
 * @param failingTasks the supervisor's tasks that keep failing or hang
 * @param failingNotifications the notification targets whose last delivery failed, by name
 */
public record HostInspection(
    Map<String, LocalProcess> processes,
    double load,
    Map<String, MissingServerFiles> missing,
    List<String> lost,
    List<CrashSeries> crashes,
    List<SimulatedFailure> simulated,
    Map<String, Instant> lastSeen,
    List<String> damagedFiles,
    List<String> misusedInvitations,
    String restores,
    List<String> buckets,
    List<TaskFailure> failingTasks,
    Map<String, TaskFailure> failingNotifications) {
  public static final String TEMPORAL = Peer.TEMPORAL;
  public static final String SUPERVISOR = "supervisor";
  public static final String UPKEEP = "upkeep";

  /**
   * @param pid empty if the process is not running
   * @param suspended whether a signal has stopped it
   * @param stuck whether it has exited, but cannot end; see {@link #STUCK}
   * @param lastOutput what it printed before it exited
   * @param log path of its log
   * @param certificateDaysLeft empty on the first host, which renews certificates itself
   * @param consoleCertificateEnd when the certificate that a gateway shows to browsers expires
   */
  public record LocalProcess(
      Optional<Long> pid,
      boolean suspended,
      boolean stuck,
      Optional<Instant> started,
      Optional<String> lastOutput,
      String log,
      Optional<Long> certificateDaysLeft,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> consoleCertificateEnd) {
    /** Such a process keeps its locks, and its last writes may still reach the disk. */
    public static final String STUCK =
        "it has exited, but the kernel still waits for one of its disks, and until then it cannot be killed or started again";

    public static final String UNSTICK =
        "find the disk that hangs (see dmesg), and thaw, reconnect or detach it; if that is impossible, reboot the host without it";

    private static final LocalProcess ELSEWHERE =
        new LocalProcess(
            Optional.empty(),
            false,
            false,
            Optional.empty(),
            Optional.empty(),
            "",
            Optional.empty(),
            Optional.empty());
  }

  /**
   * @param reason the reason that the server must not be started
   * @param isElsewhere whether its files are probably intact on a disk that is not mounted
   * @param isOld true for a catalog whose files are older than the copies on other servers
   */
  public record MissingServerFiles(ErrorInfo reason, boolean isElsewhere, boolean isOld) {
    /** Whether this server is a duplicate of one that is running on another host. */
    boolean isDuplicate() {
      return reason.code() == ErrorCode.ALREADY_RUNNING;
    }
  }

  public HostInspection {
    processes = Map.copyOf(processes);
    missing = Map.copyOf(missing);
    lost = List.copyOf(lost);
    failingTasks = List.copyOf(failingTasks);
    failingNotifications = Map.copyOf(failingNotifications);
    crashes = List.copyOf(crashes);
    simulated = List.copyOf(simulated);
    lastSeen = Map.copyOf(lastSeen);
    damagedFiles = List.copyOf(damagedFiles);
    misusedInvitations = List.copyOf(misusedInvitations);
    Objects.requireNonNull(restores, "restores");
    // Names from a report of another host end up in suggested commands.
    lost.forEach(name -> Names.requireValid("server", name));
    misusedInvitations.forEach(name -> Names.requireValid("host", name));
  }

  /** The problem of keys or configuration files that are missing in a group's directory. */
  public static Problem damagedGroupFilesProblem(String directory, List<String> files) {
    return new Problem(
        Problem.Kind.GROUP_DAMAGED,
        Problem.Subject.server("group"),
        "missing or damaged in %s: %s".formatted(directory, String.join(", ", files)),
        Remedy.lossless(RemedyKind.RESTART, new RemedyStep.StartServers(List.of())));
  }

  LocalProcess process(String name) {
    return processes.getOrDefault(name, LocalProcess.ELSEWHERE);
  }

  /** The facts for a process that inspects no host. */
  public static HostInspection empty(Map<String, Instant> lastSeen) {
    return new HostInspection(
        Map.of(),
        0,
        Map.of(),
        List.of(),
        List.of(),
        List.of(),
        lastSeen,
        List.of(),
        List.of(),
        RemedyHostInfo.UNKNOWN.restoreDirectory(),
        List.of(),
        List.of(),
        Map.of());
  }
}

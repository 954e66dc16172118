package io.backstay.wire;

import io.backstay.platform.TaskFailure;
import java.time.Instant;
import java.util.List;

/**
 * A server's crash information.
 *
 * @param crashes covers every process on the host, because a crashing process may be unable to
 *     report its own crashes
 * @param delayed work that this server has postponed because of its own crashes
 * @param failingTasks background tasks of this server that keep failing or hang
 * @param heapBytesMax the server's heap limit; 0 if unknown
 */
public record CrashStatus(
    List<CrashSeries> crashes,
    List<DelayedWork> delayed,
    List<TaskFailure> failingTasks,
    long heapBytesMax) {
  public static final CrashStatus UNKNOWN = new CrashStatus(List.of(), List.of(), List.of(), 0);

  public CrashStatus {
    crashes = List.copyOf(crashes);
    delayed = List.copyOf(delayed);
    failingTasks = List.copyOf(failingTasks);
  }

  /**
   * Work that a server resumes after a restart.
   *
   * @param kind the kind of an operation, such as "restore", or {@link #EXPORT}
   * @param name the name of the export, or the workflow id of the run; empty if there is no run
   */
  public record ResumableWork(String kind, String volume, String name) {
    public static final String EXPORT = "export";

    /** A human-readable description, such as "the restore of vol0". */
    public String description() {
      return "the %s of %s".formatted(kind.equals(EXPORT) ? kind + " " + name : kind, volume);
    }
  }

  /**
   * @param deaths consecutive crashes of the server while the work made no progress
   * @param until when the delay ends; the work may then still have to wait for other delayed work
   */
  public record DelayedWork(ResumableWork work, int deaths, Instant until) {}
}

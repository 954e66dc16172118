package io.backstay.wire;

import java.time.Instant;
import java.util.List;

/**
 * What a server knows about crashes (rule G6).
 *
 * @param crashes of all processes on its host, because one that crashes may be unable to answer
 * @param delayed its own work that waits because of its crashes
 * @param heapBytesMax its heap limit (rule G5); 0 if unknown
 */
public record Stability(List<Crashes> crashes, List<Delayed> delayed, long heapBytesMax) {
  public static final Stability UNKNOWN = new Stability(List.of(), List.of(), 0);

  public Stability {
    crashes = List.copyOf(crashes);
    delayed = List.copyOf(delayed);
  }

  /**
   * Work that a server resumes after a restart.
   *
   * @param kind the kind of an operation, such as "restore", or {@link #EXPORT}
   * @param name the name of the export, or the workflow id of the run; empty if there is no run
   */
  public record Resumed(String kind, String volume, String name) {
    public static final String EXPORT = "export";

    /** For people: "the restore of vol0". */
    public String words() {
      return "the %s of %s".formatted(kind.equals(EXPORT) ? kind + " " + name : kind, volume);
    }
  }

  /**
   * @param deaths of the server in a row, while the work made no progress
   * @param until the end of its delay; it may then have to wait for other delayed work
   */
  public record Delayed(Resumed work, int deaths, Instant until) {}
}

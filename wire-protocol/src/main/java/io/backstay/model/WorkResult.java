package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import io.backstay.platform.SourceIdentity;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** The result of an operation. The ledger keeps it for 30 days. */
public sealed interface WorkResult {
  record VolumeAdded(long sizeBytes) implements WorkResult {}

  record VolumeResized(long sizeBytes) implements WorkResult {}

  /**
   * @param version the record version that the storage server now uses
   */
  record VolumeSet(long version) implements WorkResult {}

  /**
   * @param data for a storage server: current path of the volume's data; empty if the data was
   *     deleted or never written
   * @param recoverableUntil for an archive: until this time, the points still use disk space and
   *     can be undeleted; empty if they are gone
   */
  record VolumeDeleted(
      long pointsDestroyed,
      long bytesFreed,
      Optional<String> data,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> recoverableUntil)
      implements WorkResult {
    /** The result reported by a storage server. */
    public VolumeDeleted(Optional<String> data) {
      this(0, 0, data, Optional.empty());
    }

    /** The result reported by a proxy. */
    public VolumeDeleted(long pointsDestroyed, long bytesFreed) {
      this(pointsDestroyed, bytesFreed, Optional.empty(), Optional.empty());
    }
  }

  /**
   * @param bytesRead bytes of the volume, including zero ranges
   * @param bytesSent payload bytes on the wire, including those that were sent twice
   * @param bytesResent payload bytes that were sent again after an interruption
   * @param startedAt byte position at which this operation's transfer started; above 0 if it
   *     resumed a partial image
   */
  record BackedUp(
      long gid,
      Instant time,
      long bytesRead,
      long bytesSent,
      long bytesResent,
      long startedAt,
      double seconds,
      Point.ConsistencyProof proof)
      implements WorkResult {}

  /**
   * @param bytesWritten payload bytes written; zero ranges of an empty target are not written
   */
  record Restored(
      long gid, String path, long sizeBytes, long bytesWritten, long bytesRewritten, double seconds)
      implements WorkResult {}

  /**
   * @param former gid of the point that holds the previous content; empty if there is none
   * @param copy path of a file on the storage host that holds the previous content; empty if there
   *     is none
   * @param source new identity of the volume's device; empty if the record is still correct
   */
  record SourceRestored(
      long gid,
      Optional<Long> former,
      Optional<String> copy,
      long bytesWritten,
      double seconds,
      Optional<SourceIdentity> source)
      implements WorkResult {}

  /**
   * @param bytesCompared bytes whose checksum and source hash were both correct
   */
  record Verified(long gid, long bytesCompared, double seconds) implements WorkResult {}

  /**
   * A point was restored, read back and compared successfully. The copy was deleted.
   *
   * @param host host on which the point was restored
   * @param release the archive's software release
   * @param ageSeconds age of the point when the drill started; a real restore would have lost the
   *     writes since the point
   * @param seconds duration of the restore, including the comparison
   */
  record Drilled(
      long gid,
      String host,
      String release,
      double ageSeconds,
      long bytesCompared,
      double seconds,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> bucket)
      implements WorkResult {
    /** For a drill of the archive's own copy. */
    public Drilled(
        long gid,
        String host,
        String release,
        double ageSeconds,
        long bytesCompared,
        double seconds) {
      this(gid, host, release, ageSeconds, bytesCompared, seconds, Optional.empty());
    }
  }

  /**
   * @param gid the point that was compared with the source
   * @param proven whether all data was compared and matched
   * @param bytesCompared number of bytes known to match
   * @param time the time of the point
   * @param reason why the proof failed; empty if {@code proven}
   */
  record SourceVerified(
      long gid,
      boolean proven,
      long bytesCompared,
      Instant time,
      Optional<String> reason,
      double seconds)
      implements WorkResult {}

  /**
   * @param from the archive that supplied the intact data
   * @param healed number of 64 KiB blocks replaced
   */
  record Healed(String from, long healed, long bytesSent, double seconds) implements WorkResult {}

  /**
   * @param repaired number of places that were rewritten from their second copy or from parity
   * @param lostStripes number of stripes that the pool could not repair
   * @param damage describes each damaged file, with the points that depend on it
   * @param healRecommended false if a heal has failed, and a backup has made good points since
   */
  record Scrubbed(
      long bytesRead, long repaired, long lostStripes, List<String> damage, boolean healRecommended)
      implements WorkResult {
    public Scrubbed {
      damage = List.copyOf(damage);
    }
  }

  /**
   * @param recoverableUntil until this time, the point still uses disk space and can be undeleted
   */
  record PointDeleted(
      long gid,
      long bytesFreed,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> recoverableUntil)
      implements WorkResult {}

  record SnapshotMade(Cut cut) implements WorkResult {}

  /**
   * @param gid the new oldest point; lower than the requested gid if no diff ends exactly at that
   *     gid
   * @param pointsDestroyed number of points that can no longer be restored
   */
  record Applied(long gid, int diffs, long pointsDestroyed, long bytesFreed, double seconds)
      implements WorkResult {}

  record Merged(
      int diffsBefore,
      int diffsAfter,
      long bytesBefore,
      long bytesAfter,
      long pointsDestroyed,
      double seconds)
      implements WorkResult {}

  /** The replication method. If several were used, the one that sent the most data. */
  enum ReplicationMethod {
    NOTHING,
    DIFFS,
    BRIDGE,
    FULL,
    /** One point was downloaded from a bucket. */
    FETCH;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /**
   * @param gid the newest point that now exists on both archives
   * @param points number of points that the other archive received
   */
  record Replicated(ReplicationMethod method, long gid, int points, long bytesSent, double seconds)
      implements WorkResult {}

  /** The archive has adopted the policy. */
  record RetentionSet() implements WorkResult {}

  /**
   * @param kept number of points kept
   * @param removed number of points removed
   */
  record Retained(int kept, int removed, double seconds) implements WorkResult {}

  /**
   * The state of a pool after it has rebuilt all that it can.
   *
   * @param reason why the pool is not healthy, for people
   * @param tolerance how many more disks may fail; negative if some file is unreadable
   * @param listed whether the pool still lists the changed disk
   * @param waitingFiles files whose missing shards have no disk to go to
   * @param lostFiles files that cannot be read completely
   */
  record DiskChanged(
      boolean healthy,
      String reason,
      int tolerance,
      boolean listed,
      long waitingFiles,
      long lostFiles)
      implements WorkResult {}

  /**
   * @param bytes the size of the checked files, including holes
   * @param repaired files that were damaged and are now intact
   * @param damaged files that still have damaged or missing shards, including the lost ones
   * @param lost files that cannot be read completely
   * @param reports of a file that was asked for by name, or of the first damaged or repaired files
   */
  record ObjectsChecked(
      long files,
      long bytes,
      long repaired,
      long damaged,
      long lost,
      List<PoolFileCheckReport> reports)
      implements WorkResult {
    public static final ObjectsChecked EMPTY = new ObjectsChecked(0, 0, 0, 0, 0, List.of());
    private static final int REPORTS_MAX = 20;

    public ObjectsChecked {
      reports = List.copyOf(reports);
    }

    /**
     * Counts one more file.
     *
     * @param isNamed whether the file was asked for by name
     */
    public ObjectsChecked plus(PoolFileCheckReport report, boolean isNamed) {
      var states = report.shards().stream().map(PoolFileCheckReport.Shard::state).toList();
      boolean isLost = report.lostStripes() > 0;
      boolean isDamaged =
          isLost || !states.stream().allMatch(PoolFileCheckReport.ShardState::isIntact);
      boolean isRepaired = !isDamaged && states.contains(PoolFileCheckReport.ShardState.REPAIRED);
      List<PoolFileCheckReport> kept = new ArrayList<>(reports);
      if ((isNamed || isDamaged || isRepaired) && kept.size() < REPORTS_MAX) kept.add(report);
      return new ObjectsChecked(
          files + 1,
          bytes + report.sizeBytes(),
          repaired + (isRepaired ? 1 : 0),
          damaged + (isDamaged ? 1 : 0),
          lost + (isLost ? 1 : 0),
          kept);
    }
  }
}

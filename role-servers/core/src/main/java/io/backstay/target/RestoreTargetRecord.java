package io.backstay.target;

import io.backstay.transfer.DeviceSink;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * The durable record of one restore, kept on the target's host. It is created before the first
 * write.
 *
 * @param path final path of the restored volume
 * @param mode how the path is written
 * @param identity of the written file or device, as in {@link io.backstay.platform.DeviceInfo};
 *     empty until the file is created
 * @param before previous content of the target
 * @param wasEmpty whether the target was initially empty
 * @param durable all data before this offset is durable
 * @param nonce the nonce of the grant that allowed the restore; a grant is valid only once
 */
record RestoreTargetRecord(
    String operation,
    String volume,
    long gid,
    String path,
    IncompleteTargetGuard mode,
    String identity,
    long sizeBytes,
    DeviceSink.InitialContent before,
    boolean wasEmpty,
    long durable,
    Phase progress,
    Optional<String> nonce,
    Instant changed) {
  enum Phase {
    CREATING,
    WRITING,
    COMPLETE
  }

  /** The method that keeps an incomplete target from looking complete. */
  enum IncompleteTargetGuard {
    /**
     * A new file has a temporary name until it is complete: {@link RestoreTargetRecord#PARTIAL}.
     */
    NEW_FILE,
    /**
     * An existing file or device is written in place, with the first MiB last: {@link
     * DeferredHeaderDevice}.
     */
    IN_PLACE,
    /**
     * A target that is too small for {@link DeferredHeaderDevice} is written in place, in address
     * order.
     */
    DIRECT
  }

  static final String PARTIAL = ".partial";

  /** File systems allow names of up to 255 bytes. */
  private static final int NAME_CHARACTERS_MAX = 200;

  RestoreTargetRecord {
    Objects.requireNonNull(operation, "operation");
    Objects.requireNonNull(path, "path");
    Objects.requireNonNull(mode, "mode");
    Objects.requireNonNull(identity, "identity");
    Objects.requireNonNull(before, "before");
    Objects.requireNonNull(progress, "progress");
    Objects.requireNonNull(changed, "changed");
  }

  /** The path to write to until the restore is complete. */
  String writtenPath() {
    return mode == IncompleteTargetGuard.NEW_FILE ? partialPath(path) : path;
  }

  static String partialPath(String path) {
    int name = path.lastIndexOf('/') + 1;
    int end = Math.min(path.length(), name + NAME_CHARACTERS_MAX);
    return path.substring(0, end) + PARTIAL;
  }

  /** Whether both restores write the same data to the same path. */
  boolean isSameRestoreAs(RestoreTargetRecord other) {
    return volume.equals(other.volume)
        && gid == other.gid
        && sizeBytes == other.sizeBytes
        && path.equals(other.path)
        && mode == other.mode;
  }

  /** Takes over the progress of an earlier restore of the same data. */
  RestoreTargetRecord resumedFrom(RestoreTargetRecord earlier) {
    return with(earlier.identity, earlier.durable, earlier.progress, earlier.wasEmpty, changed);
  }

  RestoreTargetRecord asWriting(String newIdentity, Instant now) {
    return with(newIdentity, durable, Phase.WRITING, wasEmpty, now);
  }

  RestoreTargetRecord durable(long upTo, Instant now) {
    return with(identity, upTo, progress, wasEmpty, now);
  }

  RestoreTargetRecord asComplete(Instant now) {
    return with(identity, sizeBytes, Phase.COMPLETE, wasEmpty, now);
  }

  private RestoreTargetRecord with(
      String newIdentity, long newDurable, Phase newProgress, boolean empty, Instant now) {
    return new RestoreTargetRecord(
        operation,
        volume,
        gid,
        path,
        mode,
        newIdentity,
        sizeBytes,
        before,
        empty,
        newDurable,
        newProgress,
        nonce,
        now);
  }
}

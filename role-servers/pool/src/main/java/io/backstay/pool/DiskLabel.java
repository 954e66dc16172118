package io.backstay.pool;

import io.backstay.metadata.MetadataFile;
import io.backstay.metadata.MirroredFile;
import io.backstay.model.ErasureScheme;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The identity of a disk, and the state of its pool when the label was written. Each disk has it
 * twice, as {@code label} and {@code label-copy}. Of all labels, the one with the highest epoch is
 * the truth.
 *
 * @param pool random; the same on all disks of a pool
 * @param disk random and positive
 * @param epoch 0 on a disk that is initialized but not added; grows with each new label
 * @param tables the tables of the {@link MirroredMetadataStore}, newest first
 * @param journal the id of its journal
 */
record DiskLabel(
    String owner,
    long pool,
    ErasureScheme scheme,
    int disk,
    long epoch,
    List<Member> members,
    List<SortedTable.Ref> tables,
    long journal) {
  /** The epoch of a pool that has been created but never opened. */
  static final long FIRST_EPOCH = 1;

  private static final List<String> FILES = List.of("label", "label-copy");

  enum MemberStatus {
    ACTIVE,
    DRAINING,
    /** Given up. Listed as long as files have shards on it. */
    FAILED
  }

  /**
   * One disk of the pool.
   *
   * @param current whether it has every change of names that was acknowledged in this epoch
   * @param epoch of the newest label that is known to have reached it; a disk with an older label
   *     has been rolled back
   */
  record Member(
      int id,
      String path,
      MemberStatus status,
      boolean current,
      long epoch,
      long errors,
      Optional<Instant> lastError) {}

  DiskLabel forDisk(int other) {
    return new DiskLabel(owner, pool, scheme, other, epoch, members, tables, journal);
  }

  Optional<Member> member(int id) {
    return members.stream().filter(member -> member.id() == id).findFirst();
  }

  /**
   * Reads the first intact copy. Changes nothing.
   *
   * @return empty if the directory has no label
   */
  static Optional<DiskLabel> read(Directory directory) throws IOException {
    Optional<IOException> failure = Optional.empty();
    for (String file : FILES) {
      try {
        Optional<DiskLabel> label = new MetadataFile<>(directory, file, DiskLabel.class).load();
        if (label.isPresent()) return label;
      } catch (IOException e) {
        failure = Optional.of(e);
      }
    }
    if (failure.isPresent()) throw failure.get();
    return Optional.empty();
  }

  /** Whether both copies are intact. */
  static boolean isIntact(Directory directory) {
    try {
      for (String file : FILES)
        if (new MetadataFile<>(directory, file, DiskLabel.class).load().isEmpty()) return false;
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Whether the directory holds only what an interrupted first {@link #write} leaves behind. */
  static boolean isFirstWriteInterrupted(Directory directory) throws IOException {
    List<String> names = directory.list();
    return !names.isEmpty() && names.stream().allMatch(name -> name.matches("label.*\\.tmp"));
  }

  /** Both copies are durable when this returns. */
  void write(Directory directory) throws IOException {
    new MirroredFile<>(directory, FILES.getFirst(), DiskLabel.class).writeDurably(this);
  }
}

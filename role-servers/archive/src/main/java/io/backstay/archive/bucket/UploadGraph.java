package io.backstay.archive.bucket;

import io.backstay.bucket.ObjectLockPolicy;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BinaryOperator;

/**
 * The {@link UploadRecord#withoutPieces outlines} of a series' uploads, and how they depend on each
 * other.
 */
final class UploadGraph {
  private final Map<String, UploadRecord> byId = new HashMap<>();

  void put(UploadRecord upload) {
    byId.put(upload.id(), upload.withoutPieces());
  }

  void remove(UploadRecord upload) {
    byId.remove(upload.id());
  }

  Optional<UploadRecord> find(String id) {
    return Optional.ofNullable(byId.get(id));
  }

  /** All uploads by gid. A diff has a higher gid than its base, so it comes later. */
  List<UploadRecord> all() {
    return byId.values().stream()
        .sorted(
            Comparator.comparingLong((UploadRecord upload) -> upload.point().gid())
                .thenComparing(UploadRecord::id))
        .toList();
  }

  List<UploadRecord> inState(UploadRecord.State state) {
    return all().stream().filter(upload -> upload.state() == state).toList();
  }

  /**
   * The stored uploads that a restore of this one applies, starting with the full image. If one of
   * them is unknown, the list starts after it.
   */
  List<UploadRecord> chain(UploadRecord last) {
    List<UploadRecord> chain = new ArrayList<>();
    for (Optional<UploadRecord> at = Optional.of(last); at.isPresent(); ) {
      chain.add(at.get());
      at =
          at.get()
              .record()
              .base()
              .flatMap(this::find)
              .filter(upload -> upload.state() == UploadRecord.State.STORED);
    }
    return chain.reversed();
  }

  /** The ids of these uploads and of all that they are based on. */
  Set<String> withBases(Collection<String> ids) {
    Set<String> all = new HashSet<>();
    for (String id : ids) {
      Optional<String> at = Optional.of(id);
      while (at.isPresent() && all.add(at.get()))
        at = at.flatMap(this::find).flatMap(upload -> upload.record().base());
    }
    return all;
  }

  /**
   * What a restore of an upload needs.
   *
   * @param length the number of uploads to apply
   * @param bytes their stored size
   * @param lockedUntil the end of their shortest lock
   * @param isIntact whether all of them are stored, and no damage is known
   */
  record ChainInfo(int length, long bytes, Optional<Instant> lockedUntil, boolean isIntact) {}

  /** For each stored upload, by id: the chain of uploads that a restore of it reads. */
  Map<String, ChainInfo> chainInfos() {
    Map<String, ChainInfo> all = new HashMap<>();
    for (UploadRecord upload : inState(UploadRecord.State.STORED)) {
      ChainInfo base =
          upload
              .record()
              .base()
              .map(id -> all.getOrDefault(id, new ChainInfo(0, 0, Optional.empty(), false)))
              .orElse(new ChainInfo(0, 0, upload.lockedUntil(), true));
      all.put(
          upload.id(),
          new ChainInfo(
              base.length + 1,
              base.bytes + upload.bytes(),
              ObjectLockPolicy.earlierExpiry(base.lockedUntil, upload.lockedUntil()),
              base.isIntact && upload.damage().isEmpty()));
    }
    return all;
  }

  /**
   * One upload for each point, oldest first. If a point was uploaded twice, this is the intact
   * upload with the shortest chain.
   */
  List<UploadRecord> bestPerPoint() {
    Map<String, ChainInfo> needs = chainInfos();
    Comparator<UploadRecord> better =
        Comparator.comparing((UploadRecord upload) -> !needs.get(upload.id()).isIntact)
            .thenComparingInt(upload -> needs.get(upload.id()).length);
    Map<List<?>, UploadRecord> byPoint = new LinkedHashMap<>();
    for (UploadRecord upload : inState(UploadRecord.State.STORED))
      byPoint.merge(
          List.of(upload.point().gid(), upload.point().time()),
          upload,
          BinaryOperator.minBy(better));
    return List.copyOf(byPoint.values());
  }
}

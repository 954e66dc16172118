package io.backstay.archive.bucket;

import io.backstay.bucket.ObjectLocks;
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

/** The {@link Upload#outline outlines} of a series' uploads, and how they depend on each other. */
final class Uploads {
  private final Map<String, Upload> byId = new HashMap<>();

  void put(Upload upload) {
    byId.put(upload.id(), upload.outline());
  }

  void remove(Upload upload) {
    byId.remove(upload.id());
  }

  Optional<Upload> find(String id) {
    return Optional.ofNullable(byId.get(id));
  }

  /** All uploads by gid. A diff has a higher gid than its base, so it comes later. */
  List<Upload> all() {
    return byId.values().stream()
        .sorted(
            Comparator.comparingLong((Upload one) -> one.point().gid()).thenComparing(Upload::id))
        .toList();
  }

  List<Upload> in(Upload.State state) {
    return all().stream().filter(one -> one.state() == state).toList();
  }

  /**
   * The stored uploads that a restore of this one applies, starting with the full image. If one of
   * them is unknown, the list starts after it.
   */
  List<Upload> chain(Upload last) {
    List<Upload> chain = new ArrayList<>();
    for (Optional<Upload> at = Optional.of(last); at.isPresent(); ) {
      chain.add(at.get());
      at =
          at.get()
              .record()
              .base()
              .flatMap(this::find)
              .filter(one -> one.state() == Upload.State.STORED);
    }
    return chain.reversed();
  }

  /** The ids of these uploads and of all that they are based on. */
  Set<String> withBases(Collection<String> ids) {
    Set<String> all = new HashSet<>();
    for (String id : ids) {
      Optional<String> at = Optional.of(id);
      while (at.isPresent() && all.add(at.get()))
        at = at.flatMap(this::find).flatMap(one -> one.record().base());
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
  record Needs(int length, long bytes, Optional<Instant> lockedUntil, boolean isIntact) {}

  /** The needs of all stored uploads, by id. */
  Map<String, Needs> needs() {
    Map<String, Needs> all = new HashMap<>();
    for (Upload one : in(Upload.State.STORED)) {
      Needs base =
          one.record()
              .base()
              .map(id -> all.getOrDefault(id, new Needs(0, 0, Optional.empty(), false)))
              .orElse(new Needs(0, 0, one.lockedUntil(), true));
      all.put(
          one.id(),
          new Needs(
              base.length + 1,
              base.bytes + one.bytes(),
              ObjectLocks.earlier(base.lockedUntil, one.lockedUntil()),
              base.isIntact && one.damage().isEmpty()));
    }
    return all;
  }

  /**
   * One upload for each point, oldest first. If a point was uploaded twice, this is the intact
   * upload with the shortest chain.
   */
  List<Upload> best() {
    Map<String, Needs> needs = needs();
    Comparator<Upload> better =
        Comparator.comparing((Upload one) -> !needs.get(one.id()).isIntact)
            .thenComparingInt(one -> needs.get(one.id()).length);
    Map<List<?>, Upload> byPoint = new LinkedHashMap<>();
    for (Upload one : in(Upload.State.STORED))
      byPoint.merge(
          List.of(one.point().gid(), one.point().time()), one, BinaryOperator.minBy(better));
    return List.copyOf(byPoint.values());
  }
}

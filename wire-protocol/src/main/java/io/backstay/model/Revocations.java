package io.backstay.model;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * The passes that were ended early (rule W2). Every server has them in its copy of the catalog, so
 * a revocation stays in effect while the catalog is unreachable.
 *
 * @param upTo all passes issued up to this time are revoked
 * @param passes later passes that were revoked individually, at most {@link #PASSES_MAX}
 */
public record Revocations(Instant upTo, List<Revoked> passes) {
  public static final Revocations NONE = new Revocations(Instant.EPOCH, List.of());

  /** Beyond this number, the oldest entry is replaced by revoking all passes up to its time. */
  public static final int PASSES_MAX = 256;

  /**
   * @param id the id of a pass; or a name, for all passes that were issued to it until {@code
   *     issued}
   * @param end when the pass would have expired
   */
  public record Revoked(String id, Instant issued, Instant end) {
    boolean covers(Pass pass) {
      return id.equals(pass.id()) || id.equals(pass.name()) && !pass.issued().isAfter(issued);
    }
  }

  public Revocations {
    Objects.requireNonNull(upTo, "upTo");
    passes = List.copyOf(passes);
  }

  public boolean covers(Pass pass) {
    return !pass.issued().isAfter(upTo) || passes.stream().anyMatch(one -> one.covers(pass));
  }

  /** These revocations, plus one pass. */
  public Revocations with(Revoked pass, Instant now) {
    List<Revoked> all = new ArrayList<>(passes);
    all.removeIf(one -> one.id().equals(pass.id()));
    all.add(pass);
    if (all.size() > PASSES_MAX) all.removeIf(one -> one.end().isBefore(now));
    Revocations next = new Revocations(upTo, all);
    return all.size() > PASSES_MAX
        ? next.withAllUpTo(Collections.min(all, Comparator.comparing(Revoked::issued)).issued())
        : next;
  }

  /** These revocations, plus all passes issued up to the given time. */
  public Revocations withAllUpTo(Instant time) {
    if (!time.isAfter(upTo)) return this;
    return new Revocations(
        time, passes.stream().filter(one -> one.issued().isAfter(time)).toList());
  }
}

package io.backstay.catalog;

import io.backstay.model.Pass;
import io.backstay.model.Revocations;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The catalog's knowledge of console passes (rule W2).
 *
 * @param recorded passes in use, in the order of recording; at most {@link #RECORDED_MAX}
 */
record PassRegister(List<Pass> recorded, Revocations revocations) {
  static final PassRegister EMPTY = new PassRegister(List.of(), Revocations.NONE);

  /** Beyond this number, the oldest link is no longer listed. Signing in never fails for space. */
  static final int RECORDED_MAX = 256;

  PassRegister {
    recorded = List.copyOf(recorded);
  }

  Optional<Pass> find(String id) {
    return recorded.stream().filter(pass -> pass.id().equals(id)).findFirst();
  }

  List<Pass> valid(Instant now) {
    return recorded.stream()
        .filter(pass -> pass.end().isAfter(now) && !revocations.covers(pass))
        .toList();
  }

  PassRegister apply(CatalogChange.OfPasses change) {
    return switch (change) {
      case CatalogChange.PassRecorded(Pass pass, Instant at) -> with(pass, at);
      case CatalogChange.PassRevoked(Revocations.Revoked pass, Instant at) ->
          new PassRegister(recorded, revocations.with(pass, at));
      case CatalogChange.AllPassesRevoked(Instant at) -> {
        // The clock of an operator's host may be ahead of the catalog's.
        Revocations all = revocations.withAllUpTo(at);
        for (Pass pass : recorded) all = all.withAllUpTo(pass.issued());
        yield new PassRegister(List.of(), all);
      }
    };
  }

  private PassRegister with(Pass pass, Instant now) {
    List<Pass> kept = new ArrayList<>(valid(now));
    if (kept.size() >= RECORDED_MAX)
      kept.remove(
          kept.stream()
              .filter(one -> one.use() == Pass.Use.LINK)
              .findFirst()
              .orElse(kept.getFirst()));
    kept.add(pass);
    return new PassRegister(kept, revocations);
  }
}

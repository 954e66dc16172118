package io.backstay.model;

import java.util.Objects;

/**
 * Identifies a state of the catalog.
 *
 * @param revision number of changes in {@code history}
 */
public record CatalogVersion(GroupHistory history, long revision) {
  public CatalogVersion {
    Objects.requireNonNull(history, "history");
  }

  /**
   * Whether this state includes the other one. If neither includes the other, they have diverged
   * after a fork, and neither counts as newer.
   */
  public boolean includes(CatalogVersion other) {
    long common =
        history.id().equals(other.history.id())
            ? revision
            : history.forkRevision(other.history.id()).orElse(-1L);
    return other.revision <= common;
  }

  @Override
  public String toString() {
    return "revision %d of history %s".formatted(revision, history.id());
  }
}

package io.backstay.archive.diffs;

/** The response to an offered diff: already stored, wanted, or in conflict. */
public sealed interface DiffOfferVerdict {
  /** The archive does not have the diff. */
  record Wanted() implements DiffOfferVerdict {}

  /**
   * The diff is already stored, on its own or as part of a merged or applied diff.
   *
   * @param detail human-readable details
   */
  record AlreadyStored(String detail) implements DiffOfferVerdict {}

  /**
   * At this archive, the diff's gids already belong to another part of the log.
   *
   * @param detail human-readable details
   */
  record Conflict(String detail) implements DiffOfferVerdict {}
}

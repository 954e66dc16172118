package io.backstay.archive.diffs;

import static io.backstay.archive.diffs.SampleDiffs.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.diff.DiffDraft;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Cut;
import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Rule X2: how an offered diff is recognised. */
class OfferedDiffClassifierTest extends DiffStoreFixture {
  /** A diff with lsids that another log could have. */
  private static DiffSidecar other(long from, long to, long beginLsid, long endLsid) {
    Cut begin = cut(from);
    Cut end = cut(to);
    return sidecar(
        RecordFixtures.cut(
            1, beginLsid, from, begin.time(), begin.firstWrite(), false, begin.label()),
        List.of(
            RecordFixtures.cut(1, endLsid, to, end.time(), end.firstWrite(), false, end.label())),
        content(from, to));
  }

  /** Like the diff with these gids, but it ends an hour later. */
  private static DiffSidecar later(long from, long to) {
    Cut end = cut(to);
    Cut anHourLater =
        RecordFixtures.cut(
            1,
            end.lsid(),
            to,
            end.time().plusSeconds(3600),
            Optional.empty(),
            false,
            Optional.empty());
    return SampleDiffs.sidecar(cut(from), List.of(anHourLater), content(from, to));
  }

  @Test
  void aDiffWithDifferentLsidsIsNeverMistakenForTheStoredOne() throws IOException {
    add(store, 5, 6);
    try (DiffDraft draft = store.createDraft(BufferPool.allocateAligned(8192))) {
      draft.write(ByteBuffer.wrap(content(5, 6)));
      assertThatThrownBy(() -> store.commitDraft(draft, other(5, 6, 50, 61), true))
          .isInstanceOf(IOException.class);
    }
    assertThat(crashAndReopen().readSidecar(store.all().getFirst())).isEqualTo(sidecar(5, 6));
  }

  @Test
  void aStoredDiffIsRecognisedAndAContradictingOneConflicts() throws IOException {
    add(store, 5, 6);
    assertThat(store.offerClassifier().checkPresence(sidecar(5, 6), List.of()))
        .isInstanceOf(DiffOfferVerdict.AlreadyStored.class);
    assertThat(store.offerClassifier().checkPresence(sidecar(6, 7), List.of()))
        .isInstanceOf(DiffOfferVerdict.Wanted.class);
    assertThat(store.offerClassifier().checkPresence(other(5, 6, 50, 61), List.of()))
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
    assertThat(store.offerClassifier().checkPresence(other(6, 7, 61, 70), List.of()))
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
  }

  /**
   * A storage that was rolled back reissues the same gids, possibly after the same amount of data.
   */
  @Test
  void cutsWithDifferentTimesDifferEvenAtTheSameLogPosition() throws IOException {
    add(store, 5, 6);
    assertThat(store.offerClassifier().checkPresence(later(5, 6), List.of()))
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
    assertThat(store.offerClassifier().checkPresence(later(6, 7), List.of()))
        .isInstanceOf(DiffOfferVerdict.Wanted.class);
    store.deleteUpTo(6, "image |6|");
    assertThat(store.offerClassifier().checkPresence(later(5, 6), List.of(cut(6))))
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
    assertThat(store.offerClassifier().checkPresence(later(2, 3), List.of(cut(6))))
        .as("of which nothing is known but that the image is older")
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
  }

  /** Rule P3: if the clock was set back, too, even the times may be the same. */
  @Test
  void cutsWithDifferentRandomNumbersDifferEvenAtTheSamePositionAndTime() throws IOException {
    assertThat(ask(numbered(7), numbered(7))).isInstanceOf(DiffOfferVerdict.AlreadyStored.class);
    assertThat(ask(numbered(7), numbered(8))).isInstanceOf(DiffOfferVerdict.Conflict.class);
  }

  /**
   * The answer of an archive that has applied a diff ending at the first cut, when it is offered
   * one ending at the second cut.
   */
  private DiffOfferVerdict ask(Cut here, Cut offered) throws IOException {
    for (String name : files().list()) files().delete(name);
    crashAndReopen();
    try (DiffDraft draft = store.createDraft(BufferPool.allocateAligned(8192))) {
      draft.write(ByteBuffer.wrap(content(5, 6)));
      store.commitDraft(draft, sidecar(cut(5), List.of(here), content(5, 6)), true);
    }
    DiffSidecar asked = sidecar(cut(5), List.of(offered), content(5, 6));
    DiffOfferVerdict before = store.offerClassifier().checkPresence(asked, List.of());
    store.deleteUpTo(6, "image |6|");
    assertThat(store.offerClassifier().checkPresence(asked, List.of(here))).hasSameClassAs(before);
    return before;
  }

  private static Cut numbered(int random) {
    Cut cut = cut(6);
    return new Cut(
        cut.session(),
        cut.lsid(),
        cut.gid(),
        cut.time(),
        cut.firstWrite(),
        cut.explicit(),
        cut.label(),
        cut.operation(),
        cut.volumeBytes(),
        cut.clockSet(),
        Optional.of(random));
  }

  /** An archive that was also rolled back has a gap there, followed by diffs of the other log. */
  @Test
  void aCutCannotBeNewerThanTheCutsAfterIt() throws IOException {
    add(store, 8, 9);
    assertThat(store.offerClassifier().isLogDiverged(cut(6), List.of())).isFalse();
    assertThat(store.offerClassifier().isLogDiverged(later(5, 6).endCut(), List.of())).isTrue();
  }

  @Test
  void aPartOfAMergedDiffCountsAsStored() throws IOException {
    add(store, 5, 9);
    assertThat(store.offerClassifier().checkPresence(sidecar(6, 8), List.of()))
        .isInstanceOf(DiffOfferVerdict.AlreadyStored.class);
    assertThat(store.offerClassifier().checkPresence(sidecar(8, 10), List.of()))
        .isInstanceOf(DiffOfferVerdict.Wanted.class);
    assertThat(store.offerClassifier().checkPresence(other(6, 8, 60, 81), List.of()))
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
  }

  /** Rule R2: a replication removes no point that only the replica has. */
  @Test
  void aMergedDiffContinuesFromTheLastStoredPoint() throws IOException {
    add(store, 5, 6);
    add(store, 6, 8);
    DiffSidecar rest = store.offerClassifier().unstoredRemainder(sidecar(5, 10), List.of());
    assertThat(rest.begin()).isEqualTo(cut(8));
    assertThat(rest.cuts()).containsExactly(cut(9), cut(10));
    assertThat(store.offerClassifier().unstoredRemainder(sidecar(5, 10), List.of(cut(9))).begin())
        .isEqualTo(cut(9));
    add(store, rest, content(5, 10));
    assertThat(store.offerClassifier().checkPresence(sidecar(5, 10), List.of()))
        .isInstanceOf(DiffOfferVerdict.AlreadyStored.class);
  }

  @Test
  void diffsAppliedToABaseImageStillCountAsStored() throws IOException {
    add(store, 5, 6);
    add(store, 6, 9);
    assertThat(store.deleteUpTo(9, "image |9|")).isEqualTo(2);
    crashAndReopen();
    assertThat(files().list()).containsExactly("applied-cuts");
    assertThat(store.offerClassifier().checkPresence(sidecar(7, 8), List.of(cut(9))))
        .isInstanceOf(DiffOfferVerdict.AlreadyStored.class);
    assertThat(store.offerClassifier().checkPresence(other(7, 8, 70, 81), List.of(cut(9))))
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
    assertThat(store.offerClassifier().checkPresence(sidecar(9, 10), List.of(cut(9))))
        .isInstanceOf(DiffOfferVerdict.Wanted.class);
  }

  @Test
  void cutsAfterATornEntryAreFound() throws IOException {
    add(store, 5, 6);
    store.deleteUpTo(6, "image |6|");
    try (var file = files().openForAppend("applied-cuts")) {
      file.append(ByteBuffer.wrap(new byte[7]));
    }
    add(crashAndReopen(), 6, 7);
    store.deleteUpTo(7, "image |7|");
    assertThat(store.offerClassifier().checkPresence(other(6, 7, 60, 71), List.of(cut(7))))
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
  }

  @Test
  void aCutMadeByARolledBackStorageIsContradicted() throws IOException {
    Cut again = later(5, 6).endCut();
    assertThat(store.offerClassifier().isLogDiverged(again, List.of())).isFalse();
    assertThat(store.offerClassifier().isLogDiverged(again, List.of(cut(6)))).isTrue();
    assertThat(store.offerClassifier().isLogDiverged(again, List.of(cut(9))))
        .as("of an older image")
        .isTrue();
    assertThat(
            store
                .offerClassifier()
                .checkPresence(sidecar(again, List.of(cut(7)), content(6, 7)), List.of(cut(6))))
        .isInstanceOf(DiffOfferVerdict.Conflict.class);
    add(store, 5, 6);
    assertThat(store.offerClassifier().isLogDiverged(cut(6), List.of(cut(6)))).isFalse();
    assertThat(store.offerClassifier().isLogDiverged(again, List.of())).isTrue();
    store.deleteUpTo(6, "image |6|");
    assertThat(store.offerClassifier().isLogDiverged(again, List.of())).isTrue();
  }
}

package io.backstay.archive.diffs;

import io.backstay.model.Bytes;
import io.backstay.wdiff.DiffSidecar;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Collects the diffs for one bundle, and enforces its limits. Not thread-safe. */
public final class BundlePlan {
  public static final int DIFFS_MAX = 256;

  /** A plan takes up to a few MiB of heap, so only this many are sent, and received, at a time. */
  public static final int TRANSFERS_MAX = 4;

  private static final int WDIFF_BYTES_MAX = 256 << 10;

  /** A bundle must fit into the reserved space, where it is rewritten on a full disk. */
  private static final int TOTAL_WDIFF_BYTES_MAX = 8 << 20;

  private static final int TOTAL_SIDECAR_BYTES_MAX = 384 << 10;

  private final List<StoredDiff> diffs = new ArrayList<>();
  private final List<DiffSidecar> sidecars = new ArrayList<>();
  private final List<BundleTable.Member> members = new ArrayList<>();
  private long wdiffBytes;
  private int sidecarBytes;

  /** A hash backup keeps its own two files, because each reveals the loss of the other. */
  public static boolean isEligible(StoredDiff stored) {
    return stored.fileBytes() > 0
        && stored.fileBytes() < WDIFF_BYTES_MAX
        && stored.diff().isClean()
        && !stored.isHashBackup();
  }

  /** Returns false if the diff does not fit, or is not a later one of the same session. */
  public boolean add(DiffSidecar sidecar, boolean mergeable) {
    StoredDiff stored = StoredDiff.of(sidecar, sidecar.toDiff(mergeable));
    byte[] encoded = sidecar.encode();
    boolean follows =
        diffs.isEmpty()
            || diffs.getLast().session().equals(stored.session())
                && diffs.getLast().toGid() <= stored.fromGid();
    boolean fits =
        diffs.size() < DIFFS_MAX
            && wdiffBytes + stored.fileBytes() <= TOTAL_WDIFF_BYTES_MAX
            && sidecarBytes + encoded.length <= TOTAL_SIDECAR_BYTES_MAX;
    if (!isEligible(stored) || !follows || !fits) return false;
    diffs.add(stored);
    sidecars.add(sidecar);
    members.add(
        new BundleTable.Member(
            stored.fromGid(),
            stored.toGid(),
            (int) stored.fileBytes(),
            stored.diff().fileName(),
            stored.sidecarName(),
            Bytes.of(encoded)));
    wdiffBytes += stored.fileBytes();
    sidecarBytes += encoded.length;
    return true;
  }

  public List<StoredDiff> diffs() {
    return Collections.unmodifiableList(diffs);
  }

  public List<DiffSidecar> sidecars() {
    return Collections.unmodifiableList(sidecars);
  }

  public long wdiffBytes() {
    return wdiffBytes;
  }

  List<BundleTable.Member> members() {
    return List.copyOf(members);
  }
}

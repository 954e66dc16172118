package io.backstay.proxy;

import io.backstay.chain.Diff;
import io.backstay.model.Cut;
import io.backstay.wdiff.DiffSidecar;
import java.util.List;

/**
 * A diff in the spool: the sidecar values that the proxy needs.
 *
 * @param diff gids and flags from its file name
 * @param beginMark {@link Cut#fingerprint} of the cut at its start
 * @param archives the volume's archives when the diff was received
 */
record SpooledDiff(Diff diff, long beginMark, Cut end, long fileBytes, List<String> archives) {
  static SpooledDiff of(DiffSidecar sidecar) {
    return new SpooledDiff(
        sidecar.toDiff(!sidecar.begin().explicit()),
        sidecar.begin().fingerprint(),
        sidecar.endCut(),
        sidecar.fileBytes(),
        sidecar.archives());
  }

  DiffId id() {
    return new DiffId(end.session(), end.gid());
  }
}

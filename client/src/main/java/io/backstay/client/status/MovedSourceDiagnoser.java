package io.backstay.client.status;

import io.backstay.authority.SignatureVerifier;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.model.PathPermission;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.MalformedFrameException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Finds plain volumes that were restored on another host during a takeover, and whose original host
 * has since rejoined the group. Backups of such a volume succeed, but they read the restored copy,
 * while applications may be writing to the original. Only the operator knows which copy is in use.
 */
final class MovedSourceDiagnoser {
  private MovedSourceDiagnoser() {}

  static List<Problem> diagnose(CatalogView view) {
    // Use each volume's newest permission, because 'volume set --device' adds a new one.
    Map<String, PathPermission> newest = new HashMap<>();
    for (SignedContent signed : view.paths()) {
      try {
        PathPermission permission = SignatureVerifier.decodePathsUnverified(signed);
        newest.put(permission.volume(), permission);
      } catch (MalformedFrameException e) {
        throw new IllegalStateException(
            "the catalog accepted a path permission that cannot be read", e);
      }
    }
    List<Problem> problems = new ArrayList<>();
    for (VolumeRecord record : view.volumes().values()) {
      Optional<String> former =
          Optional.ofNullable(newest.get(record.volume())).flatMap(PathPermission::movedFrom);
      Optional<String> host = view.findServer(record.storage()).map(ServerRecord::host);
      if (record.kind() != VolumeKind.PLAIN
          || former.isEmpty()
          || host.isEmpty()
          || host.equals(former)) continue;
      if (view.servers().stream().anyMatch(server -> server.host().equals(former.get())))
        problems.add(problem(record, host.get(), former.get()));
    }
    return problems;
  }

  private static Problem problem(VolumeRecord record, String host, String former) {
    return new Problem(
        Kind.SOURCE_MOVED,
        Subject.volumeOnServer(record.volume(), record.storage()),
        "since the takeover, backups have been reading a restored copy on %s. %s is back, but the original on that host (%s) is not being backed up"
            .formatted(host, former, record.device()),
        Remedy.manual(
            "to back up the original again (requires a storage server on %3$s): backstay volume set %1$s --device %3$s:%2$s. To keep using the copy instead: backstay volume set %1$s --device %4$s:%2$s"
                .formatted(record.volume(), record.device(), former, host)));
  }
}

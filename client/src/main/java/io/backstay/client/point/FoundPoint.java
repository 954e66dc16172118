package io.backstay.client.point;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointSource;
import io.backstay.wire.Servers;
import io.backstay.workflow.core.WhichPoint;
import java.io.IOException;

/**
 * A restore point, and the best archive to read it from.
 *
 * @param source the archive, and whether another archive may have a newer point
 */
public record FoundPoint(String volume, PointSource source, ChosenPoint chosen) {
  static FoundPoint of(Servers servers, ProtectionRecord record, WhichPoint which, String archive)
      throws RefusedException, IOException, InterruptedException {
    PointSource source = ArchivePoints.source(servers, record, archive, which);
    return new FoundPoint(
        record.volume(),
        source,
        ArchivePoints.of(servers, record, source.archive()).choose(which.wanted(record)));
  }

  public String archive() {
    return source.archive();
  }

  public long gid() {
    return chosen.point().gid();
  }
}

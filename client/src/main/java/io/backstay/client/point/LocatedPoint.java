package io.backstay.client.point;

import io.backstay.model.BackstayException;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.core.PointSelector;
import java.io.IOException;

/**
 * A restore point, and the best archive to read it from.
 *
 * @param source the archive, and whether another archive may have a newer point
 */
public record LocatedPoint(String volume, RestoreArchiveChoice source, ChosenPoint chosen) {
  static LocatedPoint of(
      ServerRpc servers, VolumeRecord record, PointSelector which, String archive)
      throws BackstayException, IOException, InterruptedException {
    RestoreArchiveChoice source = PointBrowser.chooseArchive(servers, record, archive, which);
    return new LocatedPoint(
        record.volume(),
        source,
        PointBrowser.forVolume(servers, record, source.archive())
            .resolvePoint(which.toQuery(record)));
  }

  public String archive() {
    return source.archive();
  }

  public long gid() {
    return chosen.point().gid();
  }
}

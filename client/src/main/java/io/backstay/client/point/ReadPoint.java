package io.backstay.client.point;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.Closeable;
import java.io.IOException;

/** A private export of a point. Writes go to the export's own file and do not change the point. */
public final class ReadPoint implements Closeable {
  private final ExportClient exports;
  private final ExportClient.Opened opened;

  private ReadPoint(ExportClient exports, ExportClient.Opened opened) {
    this.exports = exports;
    this.opened = opened;
  }

  static ReadPoint of(ExportClient exports, ExportClient.Opened opened)
      throws RefusedException, IOException {
    ReadPoint read = new ReadPoint(exports, opened);
    if (opened.nbdUri().isPresent()) return read;
    read.close();
    throw new RefusedException(
        Refusal.of(RefusalCode.SERVER_FAILED, "the archive is not serving the point")
            .attempted("read gid %d of %s".formatted(opened.gid(), opened.volume()))
            .found(opened.trouble().orElse("no reason"))
            .next("backstay doctor " + opened.volume()));
  }

  public String nbdUri() {
    return opened.nbdUri().orElseThrow();
  }

  @Override
  public void close() throws IOException {
    try {
      exports.close(opened.archive(), opened.volume(), opened.name());
    } catch (RefusedException e) {
      throw new IOException("close the export " + opened.name(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}

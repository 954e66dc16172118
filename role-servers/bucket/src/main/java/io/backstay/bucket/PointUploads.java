package io.backstay.bucket;

import io.backstay.model.BackstayException;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * All uploads of one point, in the order in which to try them. A point is uploaded again at the end
 * of a month, after damage was found, and by another archive.
 */
public record PointUploads(List<StoredPoint> all) {
  /** A download of one upload. */
  public interface DownloadAction {
    void download(StoredPoint upload) throws BackstayException, IOException, InterruptedException;
  }

  /**
   * The uploads of the same point as {@code first}, starting with that one. The others follow in
   * the order received, so that a forgery is never preferred to the original.
   */
  public static PointUploads collectForSamePoint(StoredPoint first, List<StoredPoint> listed) {
    Stream<StoredPoint> others =
        listed.stream()
            .filter(point ->
                point.record().matches(first.point()) && !point.object().equals(first.object()))
            .sorted(Comparator.comparing(StoredPoint::received));
    return new PointUploads(Stream.concat(Stream.of(first), others).toList());
  }

  public StoredPoint first() {
    return all.getFirst();
  }

  /** Tries one upload after the other, as long as they prove to be damaged. */
  public void downloadFirstUndamaged(DownloadAction download)
      throws BackstayException, IOException, InterruptedException {
    for (int i = 0; ; i++) {
      try {
        download.download(all.get(i));
        return;
      } catch (BucketException e) {
        if (!e.isDamage() || i == all.size() - 1) throw e;
      }
    }
  }
}

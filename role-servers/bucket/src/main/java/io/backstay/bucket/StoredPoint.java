package io.backstay.bucket;

import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A point in a bucket, together with the earlier points that it needs.
 *
 * @param object the object that holds the record
 * @param record the record's {@link PointRecord#withoutPieces outline}
 * @param base the point that this one's diff changes; empty for a full image
 * @param received when the store received the record
 * @param downloadBytes how much a restore downloads
 */
public record StoredPoint(
    ObjectRef object,
    PointRecord record,
    Optional<StoredPoint> base,
    Instant received,
    long downloadBytes) {
  /** The point as listed for users, with the size of the download as its stored size. */
  public Point point() {
    return PointBuilder.builder(record.point()).storedBytes(downloadBytes).build();
  }

  /** The records that a restore applies, starting with the full image. */
  List<ObjectRef> recordChain() {
    List<ObjectRef> records = new ArrayList<>();
    for (Optional<StoredPoint> at = Optional.of(this); at.isPresent(); at = at.get().base)
      records.add(at.get().object);
    return records.reversed();
  }
}

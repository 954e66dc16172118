package io.backstay.images;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Point;
import java.time.Instant;
import java.util.Optional;

/**
 * A point and the files that contain its data.
 *
 * @param serial number in the names of its files
 * @param operation the operation that sent it: a repeated commit gets its answer from here
 * @param point for a plain volume, the original point; for a logged one, the point at the end cut
 *     of the transfer
 * @param base the cuts from which diffs continue
 * @param applying progress while diffs are written into the image
 * @param rewrittenSince time of the point before this one, if most data of a plain volume were
 *     replaced since by data that do not compress (rule U14)
 * @param sourceRead present after an apply: the time of the last full or hash backup that is in the
 *     image
 */
public record Image(
    long serial,
    String operation,
    Point point,
    Generations base,
    Optional<Applying> applying,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> rewrittenSince,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> sourceRead) {
  public Image(long serial, String operation, Point point, Generations base) {
    this(serial, operation, point, base, Optional.empty(), Optional.empty(), Optional.empty());
  }

  public Image with(Optional<Applying> newApplying) {
    return new Image(serial, operation, point, base, newApplying, rewrittenSince, sourceRead);
  }

  /** When the whole source was last read for this image. An apply of a log does not change that. */
  public Instant lastBackup() {
    return sourceRead.orElse(point.time());
  }
}

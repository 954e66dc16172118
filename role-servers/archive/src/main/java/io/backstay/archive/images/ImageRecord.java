package io.backstay.archive.images;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Point;
import java.time.Instant;
import java.util.Optional;

/**
 * A point and the files that contain its data.
 *
 * @param serial the number used in its file names
 * @param id see {@link ImageRef#id}
 * @param operation the operation that sent the image; used to recognise a repeated commit
 * @param point for a plain volume, the original point; for a logged one, the point at the end cut
 *     of the transfer
 * @param base the cuts from which diffs continue
 * @param applying progress while diffs are written into the image
 * @param rewrittenSince time of the previous point, if most of a plain volume's data has since been
 *     replaced with incompressible data
 * @param sourceRead present after an apply: the time of the last full or hash backup included in
 *     the image
 */
public record ImageRecord(
    long serial,
    long id,
    String operation,
    Point point,
    ImageCutInterval base,
    Optional<ApplyProgress> applying,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> rewrittenSince,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> sourceRead) {
  public ImageRecord(ImageRef files, String operation, Point point, ImageCutInterval base) {
    this(
        files.serial(),
        files.id(),
        operation,
        point,
        base,
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  public ImageRef ref() {
    return new ImageRef(serial, id, point.sizeBytes());
  }

  /** Like {@link #ref}, but with the size that an unfinished apply will give the image. */
  public ImageRef refAfterApply() {
    return applying.map(apply -> ref().withSize(apply.sizeBytes())).orElse(ref());
  }

  public ImageRecord withApplyProgress(Optional<ApplyProgress> newApplying) {
    return new ImageRecord(
        serial, id, operation, point, base, newApplying, rewrittenSince, sourceRead);
  }

  /** When the whole source was last read for this image. Applying a log does not change this. */
  public Instant lastFullSourceReadTime() {
    return sourceRead.orElse(point.time());
  }
}

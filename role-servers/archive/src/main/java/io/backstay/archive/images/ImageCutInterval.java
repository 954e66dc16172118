package io.backstay.archive.images;

import io.backstay.chain.Snap;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.wire.Message;

/**
 * The range of cuts during which an image was read. Each block reflects some moment between these
 * two cuts. Applying the diffs from the first cut onwards makes the image consistent.
 *
 * @param begin the image contains at least all writes up to this cut; an apply moves it forward
 * @param end the image contains no writes after this cut; equal to {@code begin} if the image is
 *     clean, as it always is for a plain volume
 */
public record ImageCutInterval(LogSession session, Cut begin, Cut end) {
  public ImageCutInterval {
    if (begin.gid() > end.gid())
      throw new IllegalArgumentException(
          "an image cannot span from %s to %s".formatted(begin, end));
  }

  public static ImageCutInterval of(Message.ImageLogStart point) {
    return new ImageCutInterval(point.session(), point.begin(), point.begin());
  }

  public Snap snap() {
    return new Snap(begin.gid(), end.gid());
  }
}

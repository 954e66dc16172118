package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Point;
import io.backstay.platform.ChangeStamp;
import java.time.Instant;
import java.util.Optional;

/** Wire format of {@link Message.OpenImage}. The source depends on which fields are set. */
record OpenImageWireFormat(
    String operation,
    String volume,
    long epoch,
    long sizeBytes,
    ChangeStamp stamp,
    Optional<Message.ImageLogStart> origin,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<HashBackupLogStatus> comparison,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Point> point,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> seed,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> moment,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Boolean> reservesGids) {

  static OpenImageWireFormat of(Message.OpenImage open) {
    Optional<ImageSource.Replica> replica =
        open.source() instanceof ImageSource.Replica sent ? Optional.of(sent) : Optional.empty();
    return new OpenImageWireFormat(
        open.operation(),
        open.volume(),
        open.epoch(),
        open.sizeBytes(),
        open.stamp(),
        open.logOrigin(),
        open.comparison(),
        replica.map(ImageSource.Replica::point),
        replica.flatMap(ImageSource.Replica::seed),
        open.frozenAt(),
        Optional.of(true).filter(_ -> open.reservesGids()));
  }

  Message.OpenImage toMessage() {
    return new Message.OpenImage(operation, volume, epoch, sizeBytes, stamp, source(), comparison);
  }

  private ImageSource source() {
    if (point.isPresent()) return new ImageSource.Replica(origin.orElseThrow(), point.get(), seed);
    return origin.isPresent()
        ? new ImageSource.Logged(origin.get())
        : new ImageSource.Plain(moment, reservesGids.orElse(false));
  }
}

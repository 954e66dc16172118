package io.backstay.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.Reservation;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.HexFormat;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FrameCodecTest {
  private static final Instant NOON = Instant.parse("2026-11-21T12:00:00.123456Z");

  private static final SignedContent RECORD =
      new SignedContent(
          Bytes.of(new byte[] {1}), Bytes.of(new byte[] {2}), Bytes.of(new byte[] {3}));

  @Test
  void everyShapeOfMessageArrivesAsItWasSent() throws IOException {
    Reservation holder =
        new Reservation("vol0", OperationKind.FULL_BACKUP, "full-backup/vol0", "r1", "ab", 7, NOON);
    for (Message message :
        new Message[] {
          new Message.Hello("g", "s0", 1, 1, "backstay 0.1.0", Optional.empty()),
          new Message.Request(
              new Command.StartOperation(
                  "run/1", "vol0", 3, new Work.FullBackup("a0", "127.0.0.1:1", 0))),
          new Message.Request(
              new Command.StartOperation("run/2", "vol0", 4, new Work.Resize(RECORD))),
          new Message.Request(
              new Command.StartOperation("run/3", "vol0", 5, new Work.SetVolume(RECORD))),
          new Message.Request(
              new Command.ReserveVolume(
                  "vol0", OperationKind.VERIFY, "w", "r", "h", Optional.of(6L))),
          new Message.Response(
              new Reply.Refused(
                  ErrorInfo.of(ErrorCode.ALREADY_RUNNING, "no"), Optional.of(holder))),
          new Message.Response(new Reply.Done()),
          new Message.ImageEnd(Point.ConsistencyProof.UNCHANGED, 5, 1),
          new Message.ImageResume(
              4096, Optional.of(new Message.Committed(1, NOON, Point.ConsistencyProof.FROZEN)))
        }) {
      assertThat(roundTrip(Frame.of(message)).message()).isEqualTo(message);
    }
  }

  @Test
  void aFrameMatchesTheDocumentedLayout() {
    ByteBuffer prefix =
        FrameCodec.encodeWithoutPayload(
            new Frame(
                new Message.ImageDurable(65536),
                Payload.of(ByteBuffer.wrap(new byte[] {1, 2, 3}), () -> {})));
    byte[] bytes = new byte[prefix.remaining()];
    prefix.get(bytes);
    assertThat(HexFormat.of().formatHex(bytes))
        .isEqualTo(
            "424b5331" // magic
                + "1d000000" // head bytes
                + "03000000" // payload bytes
                + "2f32a707" // checksum of header, head and block checksums
                + "bf6269736d696d6167652d64757261626c65" // {"is": "image-durable"
                + "647570546f1a00010000ff" // "upTo": 65536}
                + "1ef230f1");
  }

  @Test
  void aKeepAliveMatchesTheDocumentedLayoutAndIsTheOnlyFrameWithoutAHead() throws IOException {
    byte[] bytes = new byte[FrameCodec.HEADER_BYTES];
    FrameCodec.keepAliveFrame().get(bytes);
    assertThat(HexFormat.of().formatHex(bytes))
        .isEqualTo(
            "424b5331" // magic
                + "00000000" // head bytes
                + "00000000" // payload bytes
                + "e30e44cd"); // CRC32C of the previous twelve bytes
    assertThat(FrameCodec.decodeHeader(ByteBuffer.wrap(bytes)).isKeepAlive()).isTrue();
    for (int at = 0; at < bytes.length; at++) {
      byte[] bad = bytes.clone();
      bad[at] ^= 1;
      if (at >= 4 && at < 7)
        continue; // a head of 1, 256 or 65536 bytes, checked when it has arrived
      assertThatThrownBy(() -> FrameCodec.decodeHeader(ByteBuffer.wrap(bad)))
          .isInstanceOf(MalformedFrameException.class);
    }
  }

  @Test
  void aPayloadCarriesTheSendersChecksumsAndDamageIsDetected() throws IOException {
    byte[] content = new byte[200_000];
    new Random(1).nextBytes(content);
    Frame sent =
        new Frame(new Message.ImageDurable(0), Payload.of(ByteBuffer.wrap(content), () -> {}));
    assertThat(roundTrip(sent).payload().firstDamagedBlock()).isEqualTo(-1);

    content[70_000] ^= 1;
    assertThat(roundTrip(sent).payload().firstDamagedBlock()).isEqualTo(1);
  }

  @Test
  void aCommandOfANewerReleaseIsUnknownAndUnknownFieldsAreIgnored() throws IOException {
    byte[] newer =
        Cbor.write(
            java.util.Map.of(
                "is",
                "request",
                "command",
                java.util.Map.of("is", "levitate", "height", 3),
                "extra",
                1));
    assertThat(Cbor.read(newer, Message.class))
        .isEqualTo(new Message.Request(new Command.Unknown()));
  }

  @Test
  void anyDamageToHeaderOrHeadIsRefused() {
    ByteBuffer good = FrameCodec.encodeWithoutPayload(Frame.of(new Message.ImageDurable(77)));
    for (int at = 0; at < good.limit(); at++) {
      byte[] bad = new byte[good.limit()];
      good.duplicate().get(bad);
      bad[at] ^= 0x10;
      int position = at;
      assertThatThrownBy(() -> decode(ByteBuffer.wrap(bad), ByteBuffer.allocate(0)))
          .as("byte %d flipped", position)
          .isInstanceOf(MalformedFrameException.class);
    }
  }

  @Test
  void aPayloadIsClosedOnce() {
    Payload payload = Payload.of(ByteBuffer.allocate(1), () -> {});
    payload.close();
    assertThatThrownBy(payload::close).isInstanceOf(IllegalStateException.class);
  }

  private static Frame roundTrip(Frame frame) throws IOException {
    return decode(FrameCodec.encodeWithoutPayload(frame), frame.payload().bytes());
  }

  private static Frame decode(ByteBuffer prefix, ByteBuffer payload) throws IOException {
    FrameCodec.Header header = FrameCodec.decodeHeader(prefix);
    if (header.headAndChecksumBytes() != prefix.remaining())
      throw new MalformedFrameException("lengths do not fit");
    return FrameCodec.decode(header, prefix, payload, () -> {});
  }
}

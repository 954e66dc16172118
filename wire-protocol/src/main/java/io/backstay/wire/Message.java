package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.Session;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.seam.ChangeStamp;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * The messages between two servers. A connection begins with a {@link Hello} from both sides. Then
 * the side that connected sends a {@link Request}, the other one answers with a {@link Reply}, and
 * so on. {@link OpenImage}, {@link OpenTarget} and {@link OpenPoint} are requests that turn the
 * connection into one image transfer, drawn in {@link ImageChunk}; {@link OpenWlog} and {@link
 * OpenWdiffs} turn it into a transfer without an end.
 */
public sealed interface Message {

  /**
   * First message of both sides. The connection is closed with a reason when groups differ or no
   * version is shared (rules K1, K7).
   *
   * @param software version for people, such as "backstay 0.1.0"
   * @param history the group's history to which this side belongs; empty if it does not know any
   *     (rule J3)
   */
  record Hello(
      String group,
      String name,
      int versionMin,
      int versionMax,
      String software,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> history)
      implements Message {
    public Hello {
      Objects.requireNonNull(group, "group");
      Objects.requireNonNull(name, "name");
    }
  }

  /** A piece of a {@link Request} or an {@link Answer}: see {@link LongMessages}. */
  record Part(Bytes bytes, boolean last) implements Message {
    public Part {
      if (bytes == null || bytes.size() == 0) throw new IllegalArgumentException("an empty part");
    }
  }

  /** One command; answered by exactly one {@link Answer}. */
  record Request(Command command) implements Message {
    public Request {
      Objects.requireNonNull(command, "command");
    }
  }

  record Answer(Reply reply) implements Message {
    public Answer {
      Objects.requireNonNull(reply, "reply");
    }
  }

  /**
   * Storage to archive: begin the transfer of an image. Answered by {@link ImageResume}, or by an
   * {@link Answer} that refuses.
   *
   * @param stamp change stamp of the source before it is read; a partial image with another stamp
   *     is not continued
   * @param origin present for a logged volume
   * @param comparison present if only the differences from the newest point are sent (rule H1)
   * @param point the point to which the image belongs, if an archive sends it (rule R1)
   * @param seed path of a file at the receiver that already has most of the image
   * @param moment when the source was frozen: the time of the point. Without it, that is when its
   *     first byte is read
   */
  record OpenImage(
      String operation,
      String volume,
      long epoch,
      long sizeBytes,
      ChangeStamp stamp,
      Optional<LogOrigin> origin,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Comparison> comparison,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Point> point,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> seed,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> moment)
      implements Message {
    /** Of a source that is not frozen. */
    public OpenImage(
        String operation,
        String volume,
        long epoch,
        long sizeBytes,
        ChangeStamp stamp,
        Optional<LogOrigin> origin,
        Optional<Comparison> comparison,
        Optional<Point> point,
        Optional<String> seed) {
      this(
          operation,
          volume,
          epoch,
          sizeBytes,
          stamp,
          origin,
          comparison,
          point,
          seed,
          Optional.empty());
    }

    /** For a whole image. */
    public OpenImage(
        String operation,
        String volume,
        long epoch,
        long sizeBytes,
        ChangeStamp stamp,
        Optional<LogOrigin> origin) {
      this(
          operation,
          volume,
          epoch,
          sizeBytes,
          stamp,
          origin,
          Optional.empty(),
          Optional.empty(),
          Optional.empty());
    }

    public OpenImage {
      if (sizeBytes <= 0)
        throw new IllegalArgumentException("image of %s has size %d".formatted(volume, sizeBytes));
      stamp = stamp == null ? ChangeStamp.UNKNOWN : stamp;
    }
  }

  /**
   * The log that makes the image of a logged volume exact (rule X4). It begins at the begin cut.
   *
   * @param session present session of the volume's log
   * @param begin the begin cut; it is durable before the first byte of the image is read
   */
  record LogOrigin(Session session, Cut begin) {
    public LogOrigin {
      if (begin.session() != session.number())
        throw new IllegalArgumentException("%s is not a cut of %s".formatted(begin, session));
    }
  }

  /**
   * Archive to storage: write an image to this path on your node. Answered by {@link ImageResume},
   * or by an {@link Answer} that refuses.
   *
   * @param overwrite the same as in {@link io.backstay.model.Work.Restore}
   */
  record OpenTarget(
      String operation,
      String volume,
      long gid,
      long sizeBytes,
      String path,
      Work.Overwrite overwrite,
      Optional<Signed> grant)
      implements Message {}

  /**
   * Storage to archive: hold a point for this operation, and send it (rule P12). Answered by {@link
   * Reply.Done}, followed by the ranges.
   *
   * @param from position up to which the storage already has durable data
   */
  record OpenPoint(String operation, String volume, long gid, long from) implements Message {}

  /**
   * Receiver to sender: begin at this offset. All bytes before it are durable.
   *
   * @param committed present if this operation was already committed; then nothing needs to be sent
   * @param begin begin cut of the partial image that is continued; present for a logged volume
   * @param compareBelow the receiver has bytes of an earlier pass up to this position. Ranges that
   *     are equal need not be sent again (rule X5). 0 if there are none
   * @param base for a plain volume: the point with which the volume is compared, if its data are
   *     not in doubt. Ranges that have not changed since then need not be read (rule V3)
   */
  record ImageResume(
      long offset,
      Optional<Committed> committed,
      Optional<Cut> begin,
      Long compareBelow,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Cut> base)
      implements Message {
    public ImageResume(long offset, Optional<Committed> committed) {
      this(offset, committed, Optional.empty(), 0L);
    }

    public ImageResume(
        long offset, Optional<Committed> committed, Optional<Cut> begin, Long compareBelow) {
      this(offset, committed, begin, compareBelow, Optional.empty());
    }

    public ImageResume {
      compareBelow = Objects.requireNonNullElse(compareBelow, 0L);
    }
  }

  /**
   * Receiver to sender: hashes of the data from an earlier pass (rule X5), which were read again
   * for this. They come in address order. The receiver leaves out its holes, so a range that is
   * before the offset of a message and was in no earlier one must be sent if it has data (rule G8).
   * After a hole at the end comes a message without hashes, at {@link ImageResume#compareBelow}.
   *
   * @param offset a multiple of 1 MiB, except in that message
   * @param hashes {@link ImageChunk#HASH_BYTES} for each range from there on; all zero if the range
   *     is damaged
   * @param checksums CRC32C of the 16 blocks of each range, 0 for a block of zeroes. Equal blocks
   *     need not be sent (rule H4). Empty if only whole ranges are compared
   */
  record ImageHashes(long offset, Bytes hashes, Bytes checksums) implements Message {
    public ImageHashes {
      checksums = Objects.requireNonNullElse(checksums, Bytes.of(new byte[0]));
    }
  }

  /** Sender to receiver: the range is equal to that in the receiver's {@link ImageHashes}. */
  record ImageKept(long offset, int lengthBytes) implements Message {}

  /**
   * Sender to receiver: one range of the image, in address order, without gaps between the ranges
   * of one transfer.
   *
   * <pre>
   *   sender                                receiver
   *   OpenImage ------------------------->
   *             <------------------------- ImageResume(offset)
   *   ImageChunk, ImageZeroes ... ------->
   *             <------------------------- ImageDurable(upTo) ...
   *   ImageEnd -------------------------->
   *             <------------------------- Committed
   * </pre>
   *
   * <p>The payload contains the blocks of 64 KiB whose bit is set in {@code dataBlocks}, one after
   * the other. The other blocks are zero.
   *
   * @param offset position in bytes, a multiple of {@link #RANGE_BYTES}
   * @param lengthBytes {@link #RANGE_BYTES}, or less at the end of the image
   * @param dataBlocks bit i stands for the bytes from offset + i * 64 KiB; never 0
   * @param sourceHash XXH3-128 of all {@code lengthBytes} bytes of the range, including zero
   *     blocks, computed at the source (rule L10)
   * @param sameBlocks blocks that are equal to those in the receiver's {@link ImageHashes}, and are
   *     not sent
   */
  record ImageChunk(
      long offset, int lengthBytes, int dataBlocks, Bytes sourceHash, Integer sameBlocks)
      implements Message {
    public ImageChunk(long offset, int lengthBytes, int dataBlocks, Bytes sourceHash) {
      this(offset, lengthBytes, dataBlocks, sourceHash, 0);
    }

    /** Size of a range, for which there is one hash of the source. */
    public static final int RANGE_BYTES = 1024 * 1024;

    public static final int HASH_BYTES = 16;

    public ImageChunk {
      sameBlocks = Objects.requireNonNullElse(sameBlocks, 0);
      if (offset < 0 || offset % RANGE_BYTES != 0)
        throw new IllegalArgumentException("chunk at " + offset);
      if (lengthBytes < 1 || lengthBytes > RANGE_BYTES)
        throw new IllegalArgumentException("chunk of " + lengthBytes);
      if (dataBlocks <= 0 || dataBlocks >>> Payload.blocks(lengthBytes) != 0) {
        throw new IllegalArgumentException(
            "chunk of %d bytes with blocks %x".formatted(lengthBytes, dataBlocks));
      }
      if (sourceHash == null || sourceHash.size() != HASH_BYTES)
        throw new IllegalArgumentException("chunk without its source's hash");
    }

    /** Number of payload bytes for the set bits. */
    public int payloadBytes() {
      int last = Payload.blocks(lengthBytes) - 1;
      int bytes = Integer.bitCount(dataBlocks) * Payload.CHECKSUM_BLOCK;
      boolean lastIsShort = (dataBlocks >>> last & 1) == 1;
      return lastIsShort ? bytes - ((last + 1) * Payload.CHECKSUM_BLOCK - lengthBytes) : bytes;
    }
  }

  /**
   * Sender to receiver: zeroes. The offset is a multiple of 1 MiB. So is the length, unless it
   * reaches the end of the image.
   */
  record ImageZeroes(long offset, long lengthBytes) implements Message {
    public ImageZeroes {
      if (offset < 0 || offset % ImageChunk.RANGE_BYTES != 0 || lengthBytes < 1) {
        throw new IllegalArgumentException(
            "zeroes of %d bytes at %d".formatted(lengthBytes, offset));
      }
    }
  }

  /** Receiver to sender: all bytes of the image before {@code upTo} are durable. */
  record ImageDurable(long upTo) implements Message {}

  /**
   * Sender to receiver: the image is complete.
   *
   * @param bytesSent payload bytes of all passes of the operation
   * @param bytesResent bytes among them that were sent again
   * @param end present for a logged volume: a cut after the last read (rule X4)
   */
  record ImageEnd(Point.Proof proof, long bytesSent, long bytesResent, Optional<Cut> end)
      implements Message {
    public ImageEnd(Point.Proof proof, long bytesSent, long bytesResent) {
      this(proof, bytesSent, bytesResent, Optional.empty());
    }
  }

  /** Receiver to sender: the image is now a durable point, or the target is complete. */
  record Committed(long gid, Instant time, Point.Proof proof) implements Message {}

  // ---- the log of a volume, storage to proxy (rule X1)

  /**
   * Storage to proxy: begin the transfer of a volume's log. Refused by an {@link Answer}, or
   * answered by {@link WlogReady}.
   *
   * <pre>
   *   storage                                 proxy
   *   OpenWlog ----------------------------->  the newer record of both is kept by both (rule M3)
   *            <-----------------------------  WlogReady
   *   WlogInterval, WlogPacks ... ---------->  compared with its checksums, made a wdiff
   *   WlogInterval, WlogPacks ... ---------->  wdiff and sidecar durable
   *            <-----------------------------  WlogStored: may be let go of
   *   WlogIdle ----------------------------->  nothing was written since
   *            <-----------------------------  WlogArchived: all archives have it
   * </pre>
   *
   * <p>Each interval begins at a cut and ends at the next one; the first one at the oldest cut that
   * was not sent. Several intervals may be sent before the first one is answered. They are answered
   * in order.
   *
   * @param record newest signed record that the storage has
   * @param salt of the session's checksums
   */
  record OpenWlog(Signed record, Session session, int salt, int blockBytes) implements Message {}

  /**
   * @param newer the proxy's record, if it is newer; the storage then uses it
   */
  record WlogReady(Optional<Signed> newer) implements Message {}

  /**
   * Announces the log from one cut to the next, which follows in {@link WlogPacks}. None follow if
   * both cuts have the same lsid.
   */
  record WlogInterval(Cut begin, Cut end) implements Message {
    public WlogInterval {
      if (begin.session() != end.session() || begin.gid() >= end.gid() || begin.lsid() > end.lsid())
        throw new IllegalArgumentException("no interval from %s to %s".formatted(begin, end));
    }
  }

  /** The payload contains complete packs of the interval. The first one begins at that lsid. */
  record WlogPacks(long lsid) implements Message {}

  /** The wdiff that ends at that cut is durable at the proxy. */
  record WlogStored(int session, long gid) implements Message {}

  /** All archives of the volume have stored the data up to that cut durably. */
  record WlogArchived(int session, long gid) implements Message {}

  /** At that time, the cut was still the newest one, and nothing had been written after it. */
  record WlogIdle(int session, long gid, Instant at) implements Message {}

  // ---- the diffs of a volume, proxy to archive (rule X2)

  /**
   * Proxy to archive: begin the transfer of a volume's diffs. Refused by an {@link Answer}, or
   * answered by {@link WdiffsReady}.
   *
   * <pre>
   *   proxy                                   archive
   *   OpenWdiffs --------------------------->  the newer record of both is kept by both (rule M3)
   *            <-----------------------------  WdiffsReady
   *   WdiffOffer --------------------------->  do I want it?
   *            <-----------------------------  WdiffVerdict: accept, or why not
   *   WdiffPiece ... ----------------------->  sidecar synced, then the wdiff's rename (rule X3)
   *            <-----------------------------  WdiffVerdict: have-it
   *   WdiffIdle ---------------------------->  nothing was written since
   * </pre>
   *
   * <p>Offers are answered in order; the pieces of accepted ones follow in the order of the offers.
   */
  record OpenWdiffs(Signed record) implements Message {}

  /**
   * @param newer the archive's record, if it is newer; the proxy then uses it
   */
  record WdiffsReady(Optional<Signed> newer) implements Message {}

  /**
   * @param sidecar of the offered wdiff, in the file format of {@link
   *     io.backstay.wdiff.DiffSidecar}
   */
  record WdiffOffer(Bytes sidecar) implements Message {}

  /**
   * The payload contains the wdiff's bytes from that offset on. All pieces except the last one
   * consist of whole blocks of 64 KiB.
   */
  record WdiffPiece(long offset) implements Message {}

  /** The archive's answer to the oldest offer without a final answer. */
  record WdiffVerdict(int session, long gid, Verdict verdict, String found) implements Message {
    /** Rule X2. */
    public enum Verdict {
      /** Send it. */
      ACCEPT,
      /**
       * The diff is durable at the archive, with the same session, gids and lsids. The proxy may
       * delete it.
       */
      HAVE_IT,
      /**
       * The archive has the same gids with other lsids. The proxy keeps the diff, and a person must
       * examine it.
       */
      GID_CONFLICT,
      /**
       * The session of the diff has ended. The proxy puts the diff aside, and does not delete it.
       */
      CLOSED_SESSION,
      /**
       * The archive has received a newer record (rule M3). Offer the diff again in a new
       * conversation.
       */
      NEWER_RECORD,
      /** The volume does not accept diffs now. Try again later. */
      STOPPED,
      /** The volume at the archive is smaller (rule L9). Try again later. */
      TOO_SMALL,
      UNKNOWN_VOLUME,
      /** The archive has no space left. Try again later. */
      NO_SPACE,
      /** The received data do not match the offer. Send them again. */
      DAMAGED;

      @JsonValue
      public String word() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
      }
    }
  }

  /** Like {@link WlogIdle}, after everything up to that cut was answered. */
  record WdiffIdle(int session, long gid, Instant at) implements Message {}

  /** For the error about an unexpected message. */
  default String words() {
    return this instanceof Answer answer ? answer.reply().words() : getClass().getSimpleName();
  }
}

package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.platform.ChangeStamp;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * The messages between two servers. A connection begins with a {@link Hello} from both sides. Then
 * the connecting side sends a {@link Request}, the other side responds with a {@link Reply}, and so
 * on. {@link OpenImage}, {@link OpenTarget} and {@link OpenPoint} are requests that turn the
 * connection into one image transfer, illustrated in {@link ImageChunk}; {@link OpenWlog} and
 * {@link OpenWdiffs} turn it into an open-ended transfer.
 */
public sealed interface Message {

  /**
   * The first message from each side. The connection is closed with a reason if the groups differ
   * or the two sides have no version in common.
   *
   * @param software human-readable version, such as "backstay 0.1.0"
   * @param history id of the group history that the sender belongs to; empty if unknown
   * @param generation for a worker, the generation of the Temporal server that it uses
   */
  record Hello(
      String group,
      String name,
      int versionMin,
      int versionMax,
      String software,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> history,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Long> generation)
      implements Message {

    /** For a sender that is not a worker. */
    public Hello(
        String group,
        String name,
        int versionMin,
        int versionMax,
        String software,
        Optional<String> history) {
      this(group, name, versionMin, versionMax, software, history, Optional.empty());
    }

    public Hello {
      Objects.requireNonNull(group, "group");
      Objects.requireNonNull(name, "name");
    }
  }

  /** A piece of a {@link Request} or a {@link Response}: see {@link MultipartMessages}. */
  record Fragment(Bytes bytes, boolean last) implements Message {
    public Fragment {
      if (bytes == null || bytes.size() == 0) throw new IllegalArgumentException("an empty part");
    }
  }

  /** One command; answered by exactly one {@link Response}. */
  record Request(Command command) implements Message {
    public Request {
      Objects.requireNonNull(command, "command");
    }
  }

  record Response(Reply reply) implements Message {
    public Response {
      Objects.requireNonNull(reply, "reply");
    }
  }

  /**
   * Storage to archive: start the transfer of an image. Answered by {@link ImageResume}, or refused
   * with a {@link Response}.
   *
   * @param stamp change stamp of the source before it is read; a partial image with a different
   *     stamp is not resumed
   * @param comparison present if only the differences from the newest point are sent
   */
  record OpenImage(
      String operation,
      String volume,
      long epoch,
      long sizeBytes,
      ChangeStamp stamp,
      ImageSource source,
      Optional<HashBackupLogStatus> comparison)
      implements Message {
    public OpenImage {
      if (sizeBytes <= 0)
        throw new IllegalArgumentException("image of %s has size %d".formatted(volume, sizeBytes));
      stamp = stamp == null ? ChangeStamp.UNKNOWN : stamp;
    }

    public boolean isReplica() {
      return source instanceof ImageSource.Replica;
    }

    /** The position of the image in the volume's log; empty when reading a plain volume. */
    public Optional<ImageLogStart> logOrigin() {
      return switch (source) {
        case ImageSource.Plain _ -> Optional.empty();
        case ImageSource.Logged logged -> Optional.of(logged.origin());
        case ImageSource.Replica replica -> Optional.of(replica.origin());
      };
    }

    /** See {@link ImageSource.Plain#moment}; empty for other sources. */
    public Optional<Instant> frozenAt() {
      return source instanceof ImageSource.Plain plain ? plain.moment() : Optional.empty();
    }

    /** See {@link ImageSource.Plain#reservesGids}; false for other sources. */
    public boolean reservesGids() {
      return source instanceof ImageSource.Plain plain && plain.reservesGids();
    }

    @JsonValue
    OpenImageWireFormat fields() {
      return OpenImageWireFormat.of(this);
    }

    @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
    static OpenImage of(OpenImageWireFormat fields) {
      return fields.toMessage();
    }
  }

  /**
   * The log that makes the image of a logged volume consistent. That log starts at the cut {@code
   * begin}.
   *
   * @param session current session of the volume's log
   * @param begin a cut that is made durable before the first byte of the image is read
   */
  record ImageLogStart(LogSession session, Cut begin) {
    public ImageLogStart {
      if (begin.session() != session.number())
        throw new IllegalArgumentException(
            "cut %s does not belong to %s".formatted(begin, session));
    }
  }

  /**
   * Archive to storage server: write an image to this local path. Answered by {@link ImageResume},
   * or refused with a {@link Response}.
   *
   * @param overwrite the same as in {@link io.backstay.model.Work.Restore}
   */
  record OpenTarget(
      String operation,
      String volume,
      long gid,
      long sizeBytes,
      String path,
      Work.OverwriteMode overwrite,
      Optional<SignedContent> grant)
      implements Message {}

  /**
   * Storage to archive: hold a point for this operation, and send it. Answered by {@link
   * Reply.Done}, followed by the ranges.
   *
   * @param from resume offset; earlier data is already durable on the storage server
   */
  record OpenPoint(String operation, String volume, long gid, long from) implements Message {}

  /**
   * Receiver to sender: start at this offset. All bytes before it are durable.
   *
   * @param committed present if this operation was already committed, so nothing needs to be sent
   * @param begin the cut at which the resumed partial image began; present for a logged volume
   * @param compareBelow end of the data that the receiver has from an earlier pass, or 0 if none;
   *     matching ranges below this offset need not be resent
   * @param base for a plain volume: the point that the volume is compared with, if that point's
   *     data is trusted. Ranges unchanged since that point need not be read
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
   * Receiver to sender: hashes of the data from an earlier pass, computed by rereading that data.
   * The messages arrive in address order and skip the receiver's holes. If an omitted range
   * contains data at the source, that range must be sent. A trailing hole is marked by a message
   * without hashes, at {@link ImageResume#compareBelow}.
   *
   * @param offset a multiple of 1 MiB, except in that final message
   * @param hashes one hash of {@link ImageChunk#HASH_BYTES} per range, starting at the offset; all
   *     zero if the range is damaged
   * @param checksums CRC32C of the 16 blocks of each range, 0 for a block of zeroes. Matching
   *     blocks need not be sent. Empty if only whole ranges are compared
   */
  record ImageHashes(long offset, Bytes hashes, Bytes checksums) implements Message {
    public ImageHashes {
      checksums = Objects.requireNonNullElse(checksums, Bytes.of(new byte[0]));
    }
  }

  /** Sender to receiver: the range matches the receiver's hash in {@link ImageHashes}. */
  record ImageUnchanged(long offset, int lengthBytes) implements Message {}

  /**
   * Sender to receiver: one range of the image. The ranges of a transfer are sent in address order,
   * without gaps.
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
   *     blocks, computed at the source
   * @param sameBlocks blocks that are not sent because they match the receiver's {@link
   *     ImageHashes}
   */
  record ImageChunk(
      long offset, int lengthBytes, int dataBlocks, Bytes sourceHash, Integer sameBlocks)
      implements Message {
    public ImageChunk(long offset, int lengthBytes, int dataBlocks, Bytes sourceHash) {
      this(offset, lengthBytes, dataBlocks, sourceHash, 0);
    }

    /** Size of a range, the unit in which source data is hashed. */
    public static final int RANGE_BYTES = 1024 * 1024;

    public static final int HASH_BYTES = 16;

    public ImageChunk {
      sameBlocks = Objects.requireNonNullElse(sameBlocks, 0);
      if (offset < 0 || offset % RANGE_BYTES != 0)
        throw new IllegalArgumentException("chunk at " + offset);
      if (lengthBytes < 1 || lengthBytes > RANGE_BYTES)
        throw new IllegalArgumentException("chunk of " + lengthBytes);
      if (dataBlocks <= 0 || dataBlocks >>> Payload.blockCount(lengthBytes) != 0) {
        throw new IllegalArgumentException(
            "invalid chunk of %d bytes with blocks %x".formatted(lengthBytes, dataBlocks));
      }
      if (sourceHash == null || sourceHash.size() != HASH_BYTES)
        throw new IllegalArgumentException("the chunk has no source hash");
    }

    /** Total size of the blocks whose bits are set in {@code dataBlocks}. */
    public int payloadBytes() {
      int last = Payload.blockCount(lengthBytes) - 1;
      int bytes = Integer.bitCount(dataBlocks) * Payload.CHECKSUM_BLOCK;
      boolean lastIsShort = (dataBlocks >>> last & 1) == 1;
      return lastIsShort ? bytes - ((last + 1) * Payload.CHECKSUM_BLOCK - lengthBytes) : bytes;
    }
  }

  /**
   * Sender to receiver: a range of zeroes. Offset and length are multiples of 1 MiB, except for the
   * length of a range that ends the image.
   */
  record ImageZeroes(long offset, long lengthBytes) implements Message {
    public ImageZeroes {
      if (offset < 0 || offset % ImageChunk.RANGE_BYTES != 0 || lengthBytes < 1) {
        throw new IllegalArgumentException(
            "invalid range of zeroes: %d bytes at offset %d".formatted(lengthBytes, offset));
      }
    }
  }

  /** Receiver to sender: all bytes of the image before {@code upTo} are durable. */
  record ImageDurable(long upTo) implements Message {}

  /**
   * Sender to receiver: the image is complete.
   *
   * @param bytesSent payload bytes of all passes of the operation
   * @param bytesResent how many of those bytes were resent
   * @param end present for a logged volume: a cut after the last read
   */
  record ImageEnd(Point.ConsistencyProof proof, long bytesSent, long bytesResent, Optional<Cut> end)
      implements Message {
    public ImageEnd(Point.ConsistencyProof proof, long bytesSent, long bytesResent) {
      this(proof, bytesSent, bytesResent, Optional.empty());
    }
  }

  /** Receiver to sender: the image is now a durable point, or the target is complete. */
  record Committed(long gid, Instant time, Point.ConsistencyProof proof) implements Message {}

  // ---- the log of a volume, storage to proxy

  /**
   * Storage to proxy: start the transfer of a volume's log. Refused by a {@link Response}, or
   * answered by {@link WlogReady}.
   *
   * <pre>
   *   storage                                 proxy
   *   OpenWlog ----------------------------->  both sides keep the newer record
   *            <-----------------------------  WlogReady
   *   WlogInterval, WlogPacks ... ---------->  checksums verified, converted to a wdiff
   *   WlogInterval, WlogPacks ... ---------->  wdiff and sidecar durable
   *            <-----------------------------  WlogStored: the log may be released
   *   WlogIdle ----------------------------->  nothing was written since
   *            <-----------------------------  WlogArchived: all archives have it
   * </pre>
   *
   * <p>Each interval begins at a cut and ends at the next one; the first interval begins at the
   * oldest unsent cut. Several intervals may be sent before the first one is answered. They are
   * answered in order.
   *
   * @param record the storage's newest signed record
   * @param salt salt of the session's checksums
   */
  record OpenWlog(SignedContent record, LogSession session, int salt, int blockBytes)
      implements Message {}

  /**
   * @param newer the proxy's record, if it is newer; the storage server adopts it
   */
  record WlogReady(Optional<SignedContent> newer) implements Message {}

  /**
   * Announces the log between two consecutive cuts. The data follows in {@link WlogPacks}; no packs
   * follow if both cuts have the same lsid.
   */
  record WlogInterval(Cut begin, Cut end) implements Message {
    public WlogInterval {
      if (begin.session() != end.session() || begin.gid() >= end.gid() || begin.lsid() > end.lsid())
        throw new IllegalArgumentException("invalid interval from %s to %s".formatted(begin, end));
    }
  }

  /** The payload contains complete packs of the interval, starting at {@code lsid}. */
  record WlogPacks(long lsid) implements Message {}

  /** The wdiff that ends at the given cut is durable at the proxy. */
  record WlogStored(int session, long gid) implements Message {}

  /** All of the volume's archives have durably stored the data up to the given cut. */
  record WlogArchived(int session, long gid) implements Message {}

  /** At time {@code at}, this cut was still the newest, and nothing had been written after it. */
  record WlogIdle(int session, long gid, Instant at) implements Message {}

  // ---- the diffs of a volume, proxy to archive

  /**
   * Proxy to archive: start the transfer of a volume's diffs. Refused by a {@link Response}, or
   * answered by {@link WdiffsReady}.
   *
   * <pre>
   *   proxy                                   archive
   *   OpenWdiffs --------------------------->  both sides keep the newer record
   *            <-----------------------------  WdiffsReady
   *   WdiffOffer --------------------------->  decides whether to accept it
   *            <-----------------------------  WdiffVerdict: accept, or why not
   *   WdiffPiece ... ----------------------->  sidecar synced, then wdiff renamed
   *            <-----------------------------  WdiffVerdict: have-it
   *   WdiffIdle ---------------------------->  nothing was written since
   * </pre>
   *
   * <p>Offers are answered in order; the pieces of accepted diffs follow in the order of the
   * offers. The storage server of a continuous VM takes the place of the proxy, and repeats this
   * message to reuse the connection for another volume.
   */
  record OpenWdiffs(SignedContent record) implements Message {}

  /**
   * @param newer the archive's record, if it is newer; the proxy adopts it
   */
  record WdiffsReady(Optional<SignedContent> newer) implements Message {}

  /**
   * @param sidecar sidecar of the offered wdiff, in the file format of {@link
   *     io.backstay.wdiff.DiffSidecar}
   */
  record WdiffOffer(Bytes sidecar) implements Message {}

  /**
   * Offers consecutive small diffs, which the archive stores all at once or not at all. The
   * verdicts name the last diff. Unless the batch is stored, the sender offers each diff on its
   * own.
   */
  record WdiffBatchOffer(List<Bytes> sidecars) implements Message {
    public WdiffBatchOffer {
      sidecars = List.copyOf(sidecars);
    }
  }

  /**
   * The payload contains the wdiff's bytes starting at {@code offset}. All pieces except the last
   * consist of whole 64 KiB blocks.
   */
  record WdiffPiece(long offset) implements Message {}

  /** The archive's verdict on the oldest offer that is still pending. */
  record WdiffVerdict(int session, long gid, Verdict verdict, String found) implements Message {
    /** The possible verdicts. */
    public enum Verdict {
      /** The archive wants the diff; send it. */
      ACCEPT,
      /**
       * The diff (same session, gids, lsids) is durable at the archive. The proxy may delete it.
       */
      HAVE_IT,
      /**
       * The archive has the same gids with different lsids. The proxy keeps the diff, and an
       * operator must examine it.
       */
      GID_CONFLICT,
      /** The diff's session has ended. The proxy quarantines the diff instead of deleting it. */
      CLOSED_SESSION,
      /** The archive has a newer record. Offer the diff again in a new conversation. */
      NEWER_RECORD,
      /** The volume is not accepting diffs at the moment. Retry later. */
      STOPPED,
      /** The archive's copy of the volume is too small for this diff. Retry later. */
      TOO_SMALL,
      UNKNOWN_VOLUME,
      /** The archive has no space left. Retry later. */
      NO_SPACE,
      /** The received data does not match the offer. Resend it. */
      DAMAGED;

      @JsonValue
      public String externalName() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
      }
    }
  }

  /** Like {@link WlogIdle}; sent once all offers up to the given cut have been answered. */
  record WdiffIdle(int session, long gid, Instant at) implements Message {}

  // ---- the content of a point, archive to operator or gateway

  /**
   * Asks an archive for the content of a point. A {@link Response} can refuse it at any time.
   *
   * <pre>
   *   list:   FilesFound, FilesListed ..., FilesEnd
   *   copy:   FilesFound, (FileBegin, FileBytes or FileZeroes ...) ..., FilesEnd
   *   image:  FileBegin, ImageChunk or FileZeroes ..., FilesEnd
   * </pre>
   *
   * @param token required from a gateway
   * @param partition empty to search all partitions
   * @param limit for a list, the maximum number of entries; for an image, the maximum bytes per
   *     second, or 0 for any rate
   */
  record OpenFiles(
      String volume,
      long gid,
      Optional<SignedContent> token,
      Mode mode,
      Optional<String> partition,
      String path,
      long limit)
      implements Message {
    /** What the archive sends. */
    public enum Mode {
      LIST,
      COPY,
      IMAGE
    }

    public OpenFiles {
      Names.requireValid("volume", volume);
      Objects.requireNonNull(mode, "mode");
      path = GuestPaths.normalize("/" + path);
      if (limit < 0) throw new IllegalArgumentException("the limit is negative: " + limit);
    }
  }

  /**
   * @param partition the one that contains the path; empty if the reader must first choose one
   * @param entry what is at the path
   * @param repaired whether the file system could only be read after a repair
   */
  record FilesFound(
      List<Partition> partitions, Optional<String> partition, FileEntry entry, boolean repaired)
      implements Message {}

  /** Some entries of a directory, or the file itself. */
  record FilesListed(List<FileEntry> entries) implements Message {}

  /**
   * See {@link io.backstay.files.FileSink#beginEntry} and {@link
   * io.backstay.files.FileSink#beginHardLink}.
   */
  record FileBegin(FileEntry entry, int mode, Optional<String> inode) implements Message {}

  /** The payload contains the next bytes of the file. */
  record FileBytes() implements Message {}

  record FileZeroes(long lengthBytes) implements Message {}

  /** See {@link io.backstay.files.FileSink#discardAllAndRestart}. */
  record FilesRestart() implements Message {}

  /**
   * @param problem what is missing from the list or the copy
   */
  record FilesEnd(Optional<String> problem) implements Message {}

  /** Describes this message in an "unexpected message" error. */
  default String description() {
    return this instanceof Response response
        ? response.reply().description()
        : getClass().getSimpleName();
  }
}

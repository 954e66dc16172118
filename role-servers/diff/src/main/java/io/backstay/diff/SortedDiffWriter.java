package io.backstay.diff;

import io.backstay.diff.DiffPackBuilder.RecordInput;
import io.backstay.model.Bytes;
import io.backstay.model.Compression;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.DiffPack;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * Writes a sorted wdiff sequentially, pack by pack, and computes the data for its sidecar. The same
 * input always gives the same bytes, with or without additional threads. It keeps one pack in
 * memory, about 3 MiB, or more if the caller supplies more memory. Not thread-safe.
 */
public final class SortedDiffWriter implements DiffWriter {
  /** Memory needed for each pack that is being built. */
  public static final int MEMORY_BYTES = DiffPackBuilder.MEMORY_BYTES;

  /** Uncompressed size of the data in a full pack. */
  public static final int PACK_BYTES = DiffPackBuilder.RAW_BYTES;

  /** Extents without data that are longer than this are split into extra-large records. */
  private static final int LONG_SECTORS = 32 * DiffRecord.WRITTEN_SECTORS_MAX;

  /** 1 GiB, so that the diff stays small when a volume of many TiB is discarded at once. */
  private static final int LONG_RECORD_SECTORS = 1 << 21;

  /** A sidecar must fit into one message, together with its cuts. */
  public static final int LISTED_BYTES_MAX = 256 << 10;

  private final DiffOutput out;
  private final Compression compression;
  private final PackEncoder packing;
  private final BlockChecksums checksums = new BlockChecksums();
  private PackedNumberList firstSectors = new PackedNumberList();
  private int packCount;
  private long listedBytesMax = Long.MAX_VALUE;
  private Optional<DiffSidecar.ChecksumTable> checksumTable = Optional.empty();
  private long endSectors;
  private boolean finished;

  /** Compresses in the caller's thread. Writes the file's header. */
  public SortedDiffWriter(DiffOutput out, SessionUuid uuid, Compression compression)
      throws IOException {
    this(out, uuid, compression, new PackEncoder.Serial(new DiffPackBuilder(compression)));
  }

  /**
   * As above, but uses the caller's memory.
   *
   * @param memory a direct buffer of at least {@link #MEMORY_BYTES}
   */
  public SortedDiffWriter(
      DiffOutput out, SessionUuid uuid, Compression compression, ByteBuffer memory)
      throws IOException {
    this(out, uuid, compression, new PackEncoder.Serial(new DiffPackBuilder(compression, memory)));
  }

  /**
   * Compresses in background threads, using one thread fewer than there are buffers. Writes the
   * file's header.
   *
   * @param memory one direct buffer of at least {@link #MEMORY_BYTES} per pack; at least two
   *     buffers
   */
  public SortedDiffWriter(
      DiffOutput out, SessionUuid uuid, Compression compression, Env env, List<ByteBuffer> memory)
      throws IOException {
    this(
        out,
        uuid,
        compression,
        new PackEncoder.Parallel(
            env, memory.stream().map(buffer -> new DiffPackBuilder(compression, buffer)).toList()));
  }

  /**
   * Resumes a file that another writer left after a {@link #flush}. All existing data is read and
   * verified.
   *
   * @param out positioned after the existing data
   * @param written exactly the existing data; closed when this returns
   * @throws io.backstay.wdiff.MalformedDiffException if the existing data is damaged
   */
  public static SortedDiffWriter resume(
      DiffOutput out, BlockDevice written, Compression compression) throws IOException {
    SortedDiffWriter writer =
        new SortedDiffWriter(
            out, compression, new PackEncoder.Serial(new DiffPackBuilder(compression)));
    writer.enableChecksumTable(LISTED_BYTES_MAX);
    boolean read = false;
    try {
      writer.scanExisting(written);
      read = true;
      return writer;
    } finally {
      if (!read) writer.close();
    }
  }

  private void scanExisting(BlockDevice written) throws IOException {
    long bytes = written.sizeBytes();
    BufferedDiffInput in = DraftInputSource.input(written, checksums);
    try (SortedDiffReader reader = new SortedDiffReader(in)) {
      for (int packs = 0; reader.position() < bytes; packs = reader.packsReadCount()) {
        DiffExtent diffExtent =
            reader.next().orElseThrow(() -> new IOException(in.name() + " is whole"));
        if (diffExtent.record().dataBytes() > 0) reader.storedPayload();
        if (reader.packsReadCount() > packs) addPack(diffExtent.offsetSectors());
        endSectors = diffExtent.endSectors();
      }
    }
  }

  private SortedDiffWriter(DiffOutput out, Compression compression, PackEncoder packing) {
    this.out = out;
    this.compression = compression;
    this.packing = packing;
  }

  private SortedDiffWriter(
      DiffOutput out, SessionUuid uuid, Compression compression, PackEncoder packing)
      throws IOException {
    this(out, compression, packing);
    ByteBuffer header = ByteBuffer.allocateDirect(DiffHeader.SIZE_BYTES);
    new DiffHeader(DiffHeader.Format.SORTED, uuid).write(header);
    write(header.flip());
  }

  @Override
  public void add(long offsetSectors, long sectors, Kind kind, ByteBuffer raw) throws IOException {
    add(offsetSectors, sectors, kind, raw, packing::put);
  }

  @Override
  public void addNoCopy(long offsetSectors, long sectors, Kind kind, ByteBuffer raw)
      throws IOException {
    add(offsetSectors, sectors, kind, raw, packing::putNoCopy);
  }

  private interface PartSink {
    void put(RecordInput recordInput, PackEncoder.PackConsumer packConsumer) throws IOException;
  }

  private void add(long offsetSectors, long sectors, Kind kind, ByteBuffer raw, PartSink sink)
      throws IOException {
    if (kind == Kind.NORMAL && raw.remaining() != sectors * LogLayout.SECTOR_BYTES)
      throw new IllegalArgumentException(
          "%d bytes for %d sectors".formatted(raw.remaining(), sectors));
    boolean isLong = kind != Kind.NORMAL && sectors > LONG_SECTORS;
    int most = isLong ? LONG_RECORD_SECTORS : DiffRecord.WRITTEN_SECTORS_MAX;
    for (long done = 0; done < sectors; done += most) {
      int now = (int) Math.min(most, sectors - done);
      ByteBuffer data =
          kind == Kind.NORMAL
              ? raw.slice(
                  raw.position() + (int) done * LogLayout.SECTOR_BYTES,
                  now * LogLayout.SECTOR_BYTES)
              : raw;
      advance(offsetSectors + done, now);
      sink.put(new RecordInput.Raw(offsetSectors + done, now, kind, data), this::write);
    }
  }

  @Override
  public void addEncodedRecord(DiffRecord record, ByteBuffer stored) throws IOException {
    if (stored.remaining() != record.dataBytes())
      throw new IllegalArgumentException("%d bytes for %s".formatted(stored.remaining(), record));
    advance(record.offsetSectors(), record.sectors());
    packing.put(new RecordInput.AlreadyEncoded(record, stored), this::write);
  }

  private void advance(long offsetSectors, int sectors) {
    if (finished) throw new IllegalStateException("the wdiff is already finished");
    if (offsetSectors < endSectors)
      throw new IllegalArgumentException(
          "a record starts at sector %d, but the previous record extends to sector %d"
              .formatted(offsetSectors, endSectors));
    endSectors = offsetSectors + sectors;
  }

  /** Ends the current pack, so that all added data is written. More may follow. */
  public void flush() throws IOException {
    packing.finish(this::write);
  }

  @Override
  public void finish() throws IOException {
    advance(endSectors, 0);
    packing.finish(this::write);
    ByteBuffer end = ByteBuffer.allocateDirect(DiffPack.HEADER_BYTES);
    DiffPack.writeEndMarker(end);
    write(end.flip());
    finished = true;
  }

  /**
   * Lets the wdiff grow to any size, in constant memory. The caller must then call {@link
   * #finish(DiffDraft)}.
   *
   * @param bytesMax size limit for the sidecar's checksums and packs; above it, the checksums go
   *     into a table in the wdiff
   */
  public void enableChecksumTable(long bytesMax) {
    listedBytesMax = bytesMax;
  }

  /**
   * Ends the wdiff, and appends the table of its checksums if it needs one. To build the table, the
   * wdiff is read back and compared with what was written.
   *
   * @param draft the output of this writer
   */
  public void finish(DiffDraft draft) throws IOException {
    finish();
    if (checksums.tableChecksums().isEmpty()) return;
    write(ByteBuffer.allocate(Math.floorMod(-checksums.bytes(), Payload.CHECKSUM_BLOCK)));
    draft.writeBuffered();
    BlockChecksums written = new BlockChecksums();
    ByteBuffer window = BufferPool.allocateAligned(16 * Payload.CHECKSUM_BLOCK);
    try (BlockDevice file = draft.openFinishedForReading()) {
      for (long at = 0; at < checksums.bytes(); at += window.limit()) {
        file.read(
            at, window.clear().limit((int) Math.min(window.capacity(), checksums.bytes() - at)));
        for (int checksum : Payload.checksumsOf(window.flip().duplicate())) {
          written.add(BlockChecksums.encodeChecksum(checksum));
          out.write(BlockChecksums.encodeChecksum(checksum));
        }
      }
    }
    if (!written.checksums().equals(checksums()))
      throw new IOException("read-back verification of a new wdiff failed");
    checksumTable = Optional.of(new DiffSidecar.ChecksumTable(checksums.bytes(), packCount));
  }

  /** Present after {@link #finish(DiffDraft)}, if the wdiff is large. */
  public Optional<DiffSidecar.ChecksumTable> checksumTable() {
    return checksumTable;
  }

  @Override
  public Compression.Type compression() {
    return compression.type();
  }

  @Override
  public long bytesWritten() {
    return checksums.bytes()
        + checksumTable.map(_ -> checksums.tableChecksums().orElseThrow().bytes()).orElse(0L);
  }

  /** First address of each written pack, in sectors, in sidecar format. */
  public Bytes packStartSectors() {
    return firstSectors.toBytes();
  }

  /** The CRC32C of each 64 KiB block written so far, in sidecar format. */
  public Bytes checksums() {
    return checksums.tableChecksums().orElse(checksums).checksums();
  }

  @Override
  public void close() {
    packing.close();
  }

  private void write(DiffPackBuilder pack) throws IOException {
    addPack(pack.firstSector());
    write(pack.encoded());
  }

  private void addPack(long firstSector) {
    packCount++;
    long blocks = checksums.bytes() / Payload.CHECKSUM_BLOCK;
    if ((long) Long.BYTES * packCount + Integer.BYTES * blocks <= listedBytesMax) {
      firstSectors.addLong(firstSector);
      return;
    }
    checksums.switchToTable();
    firstSectors = new PackedNumberList();
  }

  private void write(ByteBuffer bytes) throws IOException {
    checksums.add(bytes);
    out.write(bytes);
  }
}

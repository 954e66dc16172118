package io.backstay.archive.convert;

import io.backstay.archive.convert.ConversionResult.Chain;
import io.backstay.archive.convert.ConversionResult.Damage;
import io.backstay.archive.diffs.ChainReadCache;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.diffs.UnreadableDiff;
import io.backstay.archive.images.ApplyProgress;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNoteFile;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.StoredImageReader;
import io.backstay.archive.points.BranchResolver;
import io.backstay.archive.points.ImageChain;
import io.backstay.chain.Diff;
import io.backstay.diff.DiffChecksums;
import io.backstay.metadata.MetadataFile;
import io.backstay.metadata.MirroredFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.transfer.BlockMasks;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.function.LongConsumer;

/**
 * Writes a volume's images as sparse raw files, and copies its wdiffs. Every block is verified.
 * Damage is reported and skipped, because the rest may be all that is left of the volume.
 */
public final class VolumeConverter {
  private static final int DAMAGE_MAX = 1000;
  private static final int BLOCK = Payload.CHECKSUM_BLOCK;
  private static final int RANGE = Message.ImageChunk.RANGE_BYTES;
  private static final ByteBuffer ZEROES = ByteBuffer.allocate(BLOCK).asReadOnlyBuffer();
  private static final String SCRATCH = "index.tmp";

  /** Receives the position in the file that is being written. */
  public interface ProgressListener {
    void onProgress(String step, long bytesDone, long bytesTotal);
  }

  private final String volume;
  private final Directory source;
  private final ImageStore imageStore;
  private final ProgressListener progress;
  private final ByteBuffer buffer = BufferPool.allocateAligned(RANGE);
  private final List<Damage> damage = new ArrayList<>();
  private long dataBytes;

  /**
   * @param archive the directory that contains {@code volumes}
   */
  public VolumeConverter(Directory archive, String volume, Env env, ProgressListener progress)
      throws BackstayException, IOException {
    Directory volumes = new ReadOnlyDirectory(archive).child("volumes");
    if (!volumes.list().contains(volume))
      throw ErrorCode.NOT_FOUND
          .exception("the archive has no volume " + volume)
          .next("choose one of: " + String.join(", ", volumes.list()));
    this.volume = volume;
    this.source = volumes.child(volume);
    this.imageStore = new ImageStore(env);
    this.progress = progress;
  }

  /** The files are durable when this returns. Call it only once. */
  public ConversionResult writeTo(Directory target) throws BackstayException, IOException {
    if (!target.list().isEmpty())
      throw ErrorCode.NOT_EMPTY
          .exception(target.description() + " is not empty")
          .next("choose a new or empty directory");
    Optional<ArchiveVolumeMetadata> metadata = readMetadata();
    List<ImageRecord> images = metadata.isPresent() ? metadata.get().images() : readNotes();
    if (images.isEmpty() && damage.isEmpty())
      throw ErrorCode.NOT_FOUND
          .exception("the archive has no complete image of " + volume)
          .next("try another archive. A deleted volume is in a directory whose name contains '~'");
    DiffStore diffs =
        DiffStore.open(source, Optional.of(target.child(SCRATCH)), new ChainReadCache());
    DiffList all = diffs.all();
    // A plain volume has only compared diffs.
    boolean isLogged =
        metadata
            .map(ArchiveVolumeMetadata::isLogged)
            .orElseGet(() -> all.comparedDiffs().size() < all.size());

    List<String> written = new ArrayList<>();
    List<ImageChain> chains = new ArrayList<>();
    for (ImageRecord image : images) {
      if (!writeImage(image, target)) continue;
      written.add(rawName(image));
      for (DiffList branch :
          isLogged ? BranchResolver.ofLogged(image, all) : BranchResolver.ofPlain(image, all))
        chains.add(ImageChain.of(image, branch));
    }
    copyDiffs(diffs, target.child(DiffStore.DIRECTORY));
    reportMissingDiffs(diffs, chains);
    target.sync();

    // The order files come last, so an interrupted conversion does not look complete.
    List<Chain> orders = new ArrayList<>();
    for (ImageChain chain : chains)
      if (chain.lastPointGid().isPresent())
        orders.add(writeOrder(chain, target, "order-%d.tsv".formatted(orders.size())));
    target.delete(SCRATCH);
    target.sync();
    return new ConversionResult(
        volume,
        target.description(),
        metadata.isEmpty(),
        written,
        all.size(),
        dataBytes,
        orders,
        damage);
  }

  private Optional<ArchiveVolumeMetadata> readMetadata() throws UnsupportedFormatException {
    for (String name : List.of("metadata", "metadata" + MirroredFile.COPY)) {
      try {
        var metadata = new MetadataFile<>(source, name, ArchiveVolumeMetadata.class).load();
        if (metadata.isPresent()) return metadata;
      } catch (UnsupportedFormatException e) {
        throw e;
      } catch (IOException e) {
        // The copy or the notes may be intact.
      }
    }
    return Optional.empty();
  }

  private List<ImageRecord> readNotes() throws IOException {
    List<ImageRecord> images = new ArrayList<>();
    for (String name : source.list()) {
      Optional<Long> serial = ImageNoteFile.parseSerial(name);
      try {
        if (serial.isPresent()) ImageNoteFile.read(source, serial.get()).ifPresent(images::add);
      } catch (UnsupportedFormatException e) {
        throw e;
      } catch (IOException e) {
        report(name, 0, 0, e.getMessage());
      }
    }
    return images;
  }

  private static String rawName(ImageRecord image) {
    return ImageFiles.directoryName(image.serial()) + ".raw";
  }

  /** Returns false if the image is missing. */
  private boolean writeImage(ImageRecord image, Directory target) throws IOException {
    String name = rawName(image);
    ImageFiles files;
    try {
      files = ImageFiles.open(source, image.ref());
    } catch (CorruptImageException e) {
      report(name, 0, 0, e.getMessage());
      return false;
    }
    // Whatever an interrupted apply has written beyond the former end is still in the diffs.
    long end = image.point().sizeBytes();
    long sizeBytes = image.applying().map(ApplyProgress::sizeBytes).orElse(end);
    try (StoredImageReader in = imageStore.openReader(files);
        BlockDevice out = target.createDevice(name, sizeBytes)) {
      for (long at = nextData(in, 0); at < end; at = nextData(in, at + RANGE)) {
        int length = image.ref().rangeBytes(at);
        copyRange(name, (offset, into) -> in.readInto(offset, into, ~0), out, at, length);
        progress.onProgress("writing " + name, at + length, end);
      }
      out.flush();
    }
    return true;
  }

  private static long nextData(StoredImageReader image, long offset) {
    try {
      return image.nextDataOffset(offset, image.sizeBytes());
    } catch (IOException e) {
      return offset; // Reading the range will report the error.
    }
  }

  private void copyDiffs(DiffStore diffs, Directory target) throws IOException {
    if (diffs.all().isEmpty()) return;
    long total = diffs.all().bytes();
    long done = 0;
    for (StoredDiff stored : diffs.all()) {
      long before = done;
      LongConsumer onCopied =
          bytes -> progress.onProgress("copying the wdiffs", before + bytes, total);
      try (DiffStore.Pin pin = diffs.pin(List.of(stored)).orElseThrow()) {
        copyDiff(diffs, pin, stored, target, onCopied);
      }
      done += stored.fileBytes();
    }
    target.sync();
  }

  private void copyDiff(
      DiffStore diffs,
      DiffStore.Pin pin,
      StoredDiff stored,
      Directory target,
      LongConsumer onCopied)
      throws IOException {
    String path = pathOf(stored.diff());
    DiffChecksums checksums;
    BlockDevice in;
    try {
      checksums = new DiffChecksums(diffs.readSidecar(stored));
      in = pin.openDiff(stored);
    } catch (IOException e) {
      report(path, 0, 0, e.getMessage());
      onCopied.accept(stored.fileBytes());
      return;
    }
    try (in;
        BlockDevice out = target.createDevice(stored.diff().fileName(), stored.fileBytes())) {
      for (long at = 0; at < stored.fileBytes(); at += RANGE) {
        int length = (int) Math.min(RANGE, stored.fileBytes() - at);
        copyRange(
            path,
            (offset, into) -> checksums.readVerified(in::read, offset, into),
            out,
            at,
            length);
        onCopied.accept(at + length);
      }
      out.flush();
    }
  }

  private static String pathOf(Diff diff) {
    return DiffStore.DIRECTORY + "/" + diff.fileName();
  }

  /** Leaves holes for blocks that are zero or damaged. */
  private void copyRange(
      String name, DiffChecksums.BlockReader in, BlockDevice out, long offset, int length)
      throws IOException {
    try {
      in.read(offset, buffer.slice(0, length));
    } catch (IOException e) {
      if (length <= BLOCK) report(name, offset, length, e.getMessage());
      else
        for (int at = 0; at < length; at += BLOCK)
          copyRange(name, in, out, offset + at, Math.min(BLOCK, length - at));
      return;
    }
    // Direct I/O needs whole pages, except at the end of the file.
    int padded =
        (int) Math.min(Math.ceilDiv((long) length, BLOCK) * BLOCK, out.sizeBytes() - offset);
    buffer.put(length, ZEROES, 0, padded - length);
    int dataBlocks = BlockMasks.nonZeroMask(buffer.slice(0, padded));
    for (int from = 0; from < padded; ) {
      int to = from;
      while (to < padded && (dataBlocks >>> to / BLOCK & 1) != 0) to = Math.min(to + BLOCK, padded);
      if (to > from) out.write(offset + from, buffer.slice(from, to - from));
      dataBytes += to - from;
      from = to + BLOCK;
    }
  }

  private void reportMissingDiffs(DiffStore diffs, List<ImageChain> chains) {
    long oldest =
        chains.stream().mapToLong(chain -> chain.image().base().begin().gid()).min().orElse(0);
    for (UnreadableDiff excluded : diffs.excludedDiffs())
      if (excluded.diff().to().begin() > oldest)
        report(pathOf(excluded.diff()), 0, 0, excluded.reason());
    long newest = chains.stream().mapToLong(chain -> chain.newestState().begin()).max().orElse(0);
    if (chains.stream()
        .anyMatch(chain -> !chain.branch().endingBetween(newest, Long.MAX_VALUE).isEmpty()))
      report(
          DiffStore.DIRECTORY,
          0,
          0,
          "the wdiff after gid %d is missing, so later ones cannot be applied".formatted(newest));
    else if (chains.stream().allMatch(chain -> chain.lastPointGid().isEmpty()))
      report(volume, 0, 0, "no point can be rebuilt, because an image or its wdiffs are missing");
  }

  /** Adjacent blocks are reported as one place. */
  private void report(String file, long offset, long length, String reason) {
    if (!damage.isEmpty()) {
      Damage last = damage.getLast();
      if (last.file().equals(file) && last.offset() + last.lengthBytes() == offset) {
        damage.set(
            damage.size() - 1,
            new Damage(file, last.offset(), last.lengthBytes() + length, last.reason()));
        return;
      }
    }
    if (damage.size() < DAMAGE_MAX)
      damage.add(new Damage(file, offset, length, String.valueOf(reason)));
  }

  private static Chain writeOrder(ImageChain chain, Directory target, String name)
      throws IOException {
    BitSet points = chain.pointPositions();
    int oldest = points.nextSetBit(0);
    int newest = points.length() - 1;
    long sizeBytes = chain.image().point().sizeBytes();
    try (AppendFile file = target.openForAppend(name)) {
      for (int position = 1; position <= newest; position++) {
        StoredDiff stored = chain.diffs().get(position - 1);
        sizeBytes = stored.volumeBytes();
        String gid = points.get(position) ? Long.toString(chain.gid(position)) : "-";
        file.append(
            StandardCharsets.UTF_8.encode(
                "%s\t%s\t%d\t%s\n"
                    .formatted(pathOf(stored.diff()), gid, sizeBytes, stored.end().time())));
      }
      file.sync();
    }
    return new Chain(
        rawName(chain.image()),
        name,
        chain.gid(oldest),
        oldest,
        chain.gid(newest),
        newest,
        sizeBytes);
  }
}

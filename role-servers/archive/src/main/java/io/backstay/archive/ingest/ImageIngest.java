package io.backstay.archive.ingest;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.model.BackstayException;
import io.backstay.model.Point;
import io.backstay.platform.Directory;
import io.backstay.transfer.ImageReceiver;
import io.backstay.wire.Channel;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives a full image, resuming an interrupted transfer where possible. There is a subclass for
 * each source: a plain volume, a logged volume, and another archive.
 */
abstract class ImageIngest {
  private static final Logger LOG = LoggerFactory.getLogger(ImageIngest.class);

  final ArchiveContext archive;
  final Message.OpenImage open;
  private final Directory directory;

  ImageIngest(ArchiveContext archive, Message.OpenImage open) throws IOException {
    this.archive = archive;
    this.open = open;
    this.directory = archive.store().ensureVolumeDirectory(open.volume());
  }

  static ImageIngest of(ArchiveContext archive, Message.OpenImage open) throws IOException {
    return switch (open.source()) {
      case ImageSource.Plain _ -> new PlainImageIngest(archive, open);
      case ImageSource.Logged logged -> new LoggedImageIngest(archive, open, logged.origin());
      case ImageSource.Replica replica -> new ReplicaImageIngest(archive, open, replica);
    };
  }

  /** Whether new data may be combined with an interrupted transfer's data in one image. */
  abstract boolean canResume(PartialImage old);

  /**
   * Whether the interrupted transfer's data is still correct. If not, that data is compared with
   * the source.
   */
  abstract boolean isStillValid(PartialImage old) throws IOException;

  /** Turns the partial image into a complete one. */
  abstract Function<ArchiveVolumeMetadata, ImageRecord> complete(
      PartialImage partial, long storedBytes, Message.ImageEnd end) throws IOException;

  Point receive(Channel channel, ArchiveVolumeMetadata volume)
      throws BackstayException, IOException, InterruptedException {
    PartialImage partial = continueOrBegin(volume);
    // If an earlier metadata write failed, a crash could otherwise bring back an older value that
    // claims the ranges which are about to be replaced.
    archive.store().ensureDurableAndGet(open.volume());
    ImageSink.ProgressRecorder progress =
        (upTo, stored) ->
            archive
                .store()
                .update(
                    open.volume(),
                    before -> before.withPartialImageProgress(open.operation(), upTo, stored));
    try (ImageSink sink =
        new ImageSink(archive.images(), files(partial), partial.storedBytes(), progress)) {
      Message.ImageEnd end = receive(channel, partial, sink);
      return commit(complete(partial, sink.storedBytes(), end));
    }
  }

  // ---- the partial image

  private PartialImage continueOrBegin(ArchiveVolumeMetadata volume) throws IOException {
    Optional<PartialImage> old =
        volume.partial().filter(image -> image.sizeBytes() == open.sizeBytes() && canResume(image));
    if (old.isEmpty() || !hasFiles(old.get())) return begin(volume);
    if (!isStillValid(old.get())) return compareAgain(old.get());
    LOG.info(
        "image of {}: resuming at byte {} for {}",
        open.volume(),
        old.get().durable(),
        open.operation());
    return old.get();
  }

  /**
   * Creates the files before recording them in the metadata, so a crash can leave unreferenced
   * files but never a reference to missing files.
   */
  private PartialImage begin(ArchiveVolumeMetadata volume) throws IOException {
    PartialImage begun =
        PartialImage.initial(
            volume.nextSerial(), archive.images().newId(), open, archive.context().env().now());
    ImageFiles.create(directory, begun.ref());
    archive.diffStores().deleteOrphanedImages(store(begun));
    return begun;
  }

  /**
   * Compares the earlier pass's data with the source. The log cannot bring that data up to date,
   * because the log was discarded or a proxy lost part of it.
   */
  private PartialImage compareAgain(PartialImage old) throws IOException {
    PartialImage next = old.nextPass(open, archive.context().env().now());
    store(next);
    LOG.info(
        "image of {}: restarting for {}, comparing {} bytes left by an earlier attempt",
        open.volume(),
        open.operation(),
        next.olderBelow());
    return next;
  }

  private ArchiveVolumeMetadata store(PartialImage partial) throws IOException {
    return archive
        .store()
        .update(
            open.volume(),
            before ->
                open.logOrigin()
                    .map(origin -> before.withPendingSession(origin.session()))
                    .orElse(before)
                    .withPartialImage(partial));
  }

  final ImageFiles files(PartialImage partial) throws IOException {
    return ImageFiles.open(directory, partial.ref());
  }

  private boolean hasFiles(PartialImage partial) throws IOException {
    try {
      files(partial).requireResumable();
      return true;
    } catch (CorruptImageException e) {
      LOG.warn("restarting image-{} from the beginning: {}", partial.serial(), e.getMessage());
      return false;
    }
  }

  // ---- image data

  private Message.ImageEnd receive(Channel channel, PartialImage partial, ImageSink sink)
      throws BackstayException, IOException, InterruptedException {
    ImageReceiver receiver =
        new ImageReceiver(
            archive.context().env(),
            archive.context().bufferPool(),
            archive.context().config().transfers());
    if (partial.olderBelow() > partial.durable())
      return receiveChanged(receiver, channel, partial, sink);
    if (open.source() instanceof ImageSource.Replica replica && replica.seed().isPresent())
      return receiveSeeded(receiver, channel, partial, sink, replica.seed().get());
    return receiver.receive(channel, sink, resume(partial, 0), partial.sizeBytes());
  }

  /** The sender transfers only the ranges that changed since the earlier pass. */
  private Message.ImageEnd receiveChanged(
      ImageReceiver receiver, Channel channel, PartialImage partial, ImageSink sink)
      throws BackstayException, IOException, InterruptedException {
    Message.ImageResume resume = resume(partial, partial.olderBelow());
    try (RangeHashSender older =
        RangeHashSender.ofEarlierPass(
            archive.context(), channel, resume, archive.images().openReader(files(partial)))) {
      return receiver.receiveAfterResume(
          channel, sink, resume, partial.sizeBytes(), older::onSenderProgress);
    }
  }

  /** The sender transfers only the ranges that the seed lacks. */
  private Message.ImageEnd receiveSeeded(
      ImageReceiver receiver, Channel channel, PartialImage partial, ImageSink sink, String path)
      throws BackstayException, IOException, InterruptedException {
    SeedFile seed = SeedFile.open(archive.context(), open.volume(), path, partial.sizeBytes());
    Message.ImageResume resume = resume(partial, seed.sizeBytes());
    try (RangeHashSender hashes =
        RangeHashSender.ofSeed(archive.context(), channel, resume, seed)) {
      return receiver.receiveAfterResume(
          channel,
          seed.gapFillingSink(sink),
          resume,
          partial.sizeBytes(),
          hashes::onSenderProgress);
    }
  }

  private static Message.ImageResume resume(PartialImage partial, long compareBelow) {
    return new Message.ImageResume(
        partial.durable(),
        Optional.empty(),
        partial.origin().map(Message.ImageLogStart::begin),
        compareBelow);
  }

  private Point commit(Function<ArchiveVolumeMetadata, ImageRecord> complete) throws IOException {
    ArchiveVolumeMetadata after =
        archive
            .store()
            .update(open.volume(), before -> before.withCommittedImage(complete.apply(before)));
    Point point = after.findImageByOperation(open.operation()).orElseThrow().point();
    LOG.info(
        "image of {} became point {}: {} bytes stored, {}",
        open.volume(),
        point.gid(),
        point.storedBytes(),
        point.proof().externalName());
    return point;
  }
}

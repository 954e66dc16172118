package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.PointResolver;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.DamagedDataException;
import io.backstay.server.PeerRoleAuthoriser;
import io.backstay.server.ServerContext;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.TransferListener;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;

/**
 * Sends a point to its volume's storage server for an in-place restore. The hold is taken before
 * the reply is sent, and therefore before the storage server destroys any data.
 */
final class InPlaceRestoreSender {
  /** Does nothing: the storage server tracks progress, and cancels by closing the connection. */
  private static final TransferListener WATCHED_THERE =
      new TransferListener() {
        @Override
        public void onTransferred(long upTo, long bytes) {}

        @Override
        public void onDurable(long upTo) {}

        @Override
        public void throwIfStopped() {}
      };

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final PointResolver points;

  InPlaceRestoreSender(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      PointResolver points) {
    this.context = context;
    this.store = store;
    this.points = points;
  }

  void send(Channel channel, Message.OpenPoint open)
      throws BackstayException, IOException, InterruptedException {
    String attempted = "restore %s to gid %d".formatted(open.volume(), open.gid());
    PeerRoleAuthoriser.require(channel.peer(), attempted, Role.STORAGE);
    // Include the storage server's name, so that each server can release only its own holds.
    String holder = channel.peer().name() + "/" + open.operation();
    store.updateOrRefuse(open.volume(), before -> withHold(before, channel, open, holder));
    try (PointImage image = points.open(open.volume(), open.gid())) {
      channel.send(Frame.of(new Message.Response(new Reply.Done())));
      new ImageSender(context.env(), context.bufferPool(), image, WATCHED_THERE, 0)
          .send(
              channel,
              open.from(),
              () -> new Message.ImageEnd(Point.ConsistencyProof.FROZEN, 0, 0));
    } catch (DamagedDataException e) {
      throw ErrorCode.CORRUPT
          .exception("the image of gid %d is damaged".formatted(open.gid()))
          .attempted(attempted)
          .found(e.getMessage())
          .next(
              "if another archive has the volume: backstay repair start %1$s --archive %2$s, then retry the restore; otherwise choose another point: backstay point list %1$s"
                  .formatted(open.volume(), context.config().name()));
    }
    store.update(open.volume(), before -> before.withoutHold(holder));
  }

  private ArchiveVolumeMetadata withHold(
      ArchiveVolumeMetadata before, Channel channel, Message.OpenPoint open, String holder)
      throws BackstayException, IOException {
    String storage = channel.peer().name();
    if (before.record().map(VolumeRecord::storages).stream()
        .noneMatch(storages -> storages.contains(storage)))
      throw ErrorCode.NOT_AUTHORISED
          .exception("the requester is not the volume's storage server")
          .attempted("send %s to %s".formatted(open.volume(), storage));
    points.restorablePoints(before).require(open.gid(), "in-place restore");
    return before.withHold(
        new Hold(
            holder,
            open.gid(),
            context.holdClock().now().plus(ArchiveVolumeMetadata.HOLD_AFTER_PARKING)));
  }
}

package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.PointImages;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.seam.DamagedDataException;
import io.backstay.server.Authorisation;
import io.backstay.server.RoleParts;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.Transfer;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;

/**
 * Sends a point to its volume's storage server for an in-place restore (rule P12). The hold is
 * taken before the reply is sent, and therefore before the storage server destroys any data (rule
 * P11).
 */
record PointSender(RoleParts parts, VolumeStore<ArchiveVolume> store, PointImages points) {
  /** Does nothing: the storage server tracks progress, and cancels by closing the connection. */
  private static final Transfer WATCHED_THERE =
      new Transfer() {
        @Override
        public void moved(long upTo, long bytes) {}

        @Override
        public void durable(long upTo) {}

        @Override
        public void checkpoint() {}
      };

  void send(Channel channel, Message.OpenPoint open)
      throws RefusedException, IOException, InterruptedException {
    String attempted = "restore %s to gid %d".formatted(open.volume(), open.gid());
    Authorisation.require(channel.peer(), attempted, Role.STORAGE);
    // Include the storage server's name, so that each server can release only its own holds (rule
    // U9).
    String holder = channel.peer().name() + "/" + open.operation();
    store.change(open.volume(), before -> held(before, channel, open, holder));
    try (PointImage image = points.open(open.volume(), open.gid())) {
      channel.send(Frame.of(new Message.Answer(new Reply.Done())));
      new ImageSender(parts.time(), parts.pool(), image, WATCHED_THERE, 0)
          .send(channel, open.from(), () -> new Message.ImageEnd(Point.Proof.FROZEN, 0, 0));
    } catch (DamagedDataException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.CORRUPT, "the image of gid %d is damaged".formatted(open.gid()))
              .attempted(attempted)
              .found(e.getMessage())
              .next(
                  "if another archive has the volume: backstay repair start %1$s --archive %2$s, then retry the restore; otherwise choose another point: backstay point list %1$s"
                      .formatted(open.volume(), parts.config().name())));
    }
    store.update(open.volume(), before -> before.release(holder));
  }

  private ArchiveVolume held(
      ArchiveVolume before, Channel channel, Message.OpenPoint open, String holder)
      throws RefusedException, IOException {
    String storage = channel.peer().name();
    if (before.record().map(ProtectionRecord::storages).stream()
        .noneMatch(each -> each.contains(storage)))
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_AUTHORISED, "the requester is not the volume's storage server")
              .attempted("send %s to %s".formatted(open.volume(), storage)));
    points.of(before).require(open.gid(), "in-place restore");
    return before.hold(
        new Hold(
            holder, open.gid(), parts.holdClock().now().plus(ArchiveVolume.HELD_AFTER_PARKING)));
  }
}

package io.backstay.intake;

import io.backstay.images.ArchiveVolume;
import io.backstay.images.Image;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.points.ArchiveParts;
import io.backstay.points.PointImages;
import io.backstay.points.RestorablePoints;
import io.backstay.points.VolumeHistories;
import io.backstay.seam.NoSpaceException;
import io.backstay.server.Authorisation;
import io.backstay.server.EpochCheck;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.util.Optional;

/**
 * Receives images, at most one per volume at a time.
 *
 * <p>A second transfer for the same volume closes the connection of the first one, waits until its
 * data are durable, and continues there. A transfer of an older run is refused (rule K2). A
 * replication waits until no other transfer is running.
 */
public final class Intakes {
  private final RoleParts parts;
  private final VolumeStore<ArchiveVolume> store;
  private final ArchiveParts at;
  private final BridgeIntake bridges;
  private final ActiveIntakes active = new ActiveIntakes();

  public Intakes(
      RoleParts parts,
      VolumeStore<ArchiveVolume> store,
      VolumeHistories histories,
      PointImages points) {
    this.parts = parts;
    this.store = store;
    this.at = new ArchiveParts(parts, store, histories, points);
    this.bridges = new BridgeIntake(at);
  }

  public boolean isActive(String volume) {
    return active.has(volume);
  }

  /** Ends the running transfer of the volume, if any, and returns when it has ended. */
  public void displace(String volume) throws InterruptedException {
    active.displace(volume);
  }

  /** The whole conversation, from {@code OpenImage} to {@code Committed}. */
  public void take(Channel channel, Message.OpenImage open)
      throws RefusedException, IOException, InterruptedException {
    authorise(channel.peer(), open);
    fence(open);
    active.begin(channel, open, () -> requireCurrent(open));
    Message end;
    try {
      end = receive(channel, open);
    } catch (NoSpaceException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.NO_SPACE, "the archive has no space left")
              .attempted(
                  "take the image of %s on %s".formatted(open.volume(), parts.config().name()))
              .found(e.getMessage())
              .next(
                  "delete points ('backstay point delete') or enlarge its disk; the backup then continues automatically"));
    } finally {
      active.end(open.volume());
    }
    // The peer may start its next operation as soon as it gets the last message. That operation
    // must not find this one running.
    channel.send(Frame.of(end));
  }

  private void authorise(Peer peer, Message.OpenImage open) throws RefusedException {
    Authorisation.require(peer, "send an image of " + open.volume(), Role.STORAGE, Role.ARCHIVE);
    ArchiveVolume volume = store.get(open.volume());
    ProtectionRecord record =
        volume
            .record()
            .orElseThrow(() ->
                new RefusedException(
                    RefusalCode.UNKNOWN_VOLUME, "no volume " + open.volume() + " here"));
    boolean isSource =
        peer.role() == Role.ARCHIVE
            ? open.point().isPresent() && record.copies().contains(peer.name())
            : record.sendsLog(peer.name());
    if (!isSource || !volume.mayBe(open.sizeBytes())) {
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_AUTHORISED, "this server may not send this image")
              .attempted(
                  "send an image of %s with %d bytes from %s"
                      .formatted(open.volume(), open.sizeBytes(), peer.name()))
              .found(
                  "the record names %s and %d bytes, the newest point has %d"
                      .formatted(record.storage(), record.sizeBytes(), volume.newestBytes())));
    }
  }

  /** Stores a higher epoch before anything is done for it (rule K2). */
  private void fence(Message.OpenImage open)
      throws RefusedException, IOException, InterruptedException {
    if (open.point().isPresent()) return; // it reserves nothing (rule R1)
    requireCurrent(open);
    new EpochCheck(parts.servers())
        .require(
            open.volume(),
            open.operation(),
            open.epoch(),
            store.get(open.volume()).ledger().epoch());
    store.update(open.volume(), before -> before.with(before.ledger().raised(open.epoch())));
  }

  /**
   * A run with a lower epoch changes nothing, and does not end the transfer of a newer run (rule
   * K2).
   */
  private void requireCurrent(Message.OpenImage open) throws RefusedException {
    if (open.point().isPresent()) return;
    long seen = store.get(open.volume()).ledger().epoch();
    if (open.epoch() >= seen) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.FENCED, "a newer run has taken over the volume")
            .attempted("send an image of %s with epoch %d".formatted(open.volume(), open.epoch()))
            .found("epoch " + seen));
  }

  /** Without room for the ranges in transfer, each attempt would send them in vain. */
  private void requireRoom(Message.OpenImage open) throws IOException {
    long atATime = (long) parts.config().transfers().buffers() * Message.ImageChunk.RANGE_BYTES;
    store.directory(open.volume()).requireRoom(Math.min(open.sizeBytes(), atATime));
  }

  /** Returns the last message, which is not sent yet. */
  private Message receive(Channel channel, Message.OpenImage open)
      throws RefusedException, IOException, InterruptedException {
    ArchiveVolume volume = store.get(open.volume());
    Optional<Image> known = volume.sentBy(open.operation());
    if (known.isPresent()) {
      return new Message.ImageResume(open.sizeBytes(), Optional.of(committed(known.get().point())));
    }
    requireRoom(open);
    boolean compares = open.comparison().isPresent();
    OperationKind kind = compares ? OperationKind.HASH_BACKUP : OperationKind.FULL_BACKUP;
    if (compares && volume.images().isEmpty()) throw BridgeIntake.needsFullBackup(open);
    // Under the lock of the metadata: an operation that starts now either sees this transfer, or is
    // in the ledger already.
    store.change(
        open.volume(),
        now -> {
          ArchiveVolume.TABLE.admit(open.volume(), now.state(), kind, now.ledger().kindsRunning());
          return now;
        });
    if (open.origin().isPresent()) requireOpen(volume, open);
    return compares
        ? bridges.receive(channel, open)
        : committed(ImageIntake.of(at, open).receive(channel, volume));
  }

  /** Accepts no data of a session that has ended (rule M2). */
  private void requireOpen(ArchiveVolume volume, Message.OpenImage open)
      throws RefusedException, IOException {
    Message.LogOrigin origin = open.origin().orElseThrow();
    if (!volume.mayReach(origin.session().number(), origin.begin().gid()))
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "the image is too far ahead of the points here")
              .attempted("send an image of %s at %s".formatted(open.volume(), origin.begin()))
              .found("the next gid here is %d".formatted(volume.nextGid())));
    if (at.histories().isContradicted(open.volume(), origin.begin()))
      throw new RefusedException(
          Refusal.of(RefusalCode.SOURCE_OLD, "the archive has newer writes of this log")
              .attempted("send an image of %s at %s".formatted(open.volume(), origin.begin()))
              .found("another cut with that gid, or later ones"));
    boolean other =
        at.histories().hasOther(open.volume(), origin.session())
            || volume.sessions().isClosed(origin.session())
            || open.point().isEmpty() && isOvertaken(volume, origin);
    if (!other) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.OTHER_LOG, "the archive has a different log of this volume")
            .attempted("send an image of %s at %s".formatted(open.volume(), origin.begin()))
            .found(volume.sessions().toString())
            .next(
                "backstay volume reset %1$s, then backstay backup full %1$s"
                    .formatted(open.volume())));
  }

  /**
   * The newest point is from the log of another storage, and has a higher gid than the new data.
   * The newest point must stay the newest state, so this storage has to begin a new session (rule
   * R8).
   */
  private boolean isOvertaken(ArchiveVolume volume, Message.LogOrigin origin) throws IOException {
    RestorablePoints there = at.points().of(volume);
    return there
        .newest()
        .filter(point -> point.gid() >= origin.begin().gid())
        .flatMap(point -> there.recipe(point.gid()))
        .filter(recipe -> recipe.end().session() != origin.session().number())
        .isPresent();
  }

  private static Message.Committed committed(Point point) {
    return new Message.Committed(point.gid(), point.time(), point.proof());
  }
}

package io.backstay.workflow.standby;

import io.backstay.model.LogPlan;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Standby;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Plan;
import io.backstay.seam.DeviceFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A plan to add or remove a volume's standby (rule R8).
 *
 * @param record the record after the change
 * @param there whether the standby server currently has the volume
 */
public record StandbyPlan(
    Head head, ProtectionRecord record, String storage, boolean there, boolean remove)
    implements Plan {
  /**
   * Performs the checks that do not require contacting the storage server.
   *
   * @throws RefusedException {@code needs-log}, {@code unknown-server} or {@code bad-input}
   */
  public static void requireOther(CatalogView view, ProtectionRecord record, String storage)
      throws RefusedException {
    ArchiveChoice.requireLog(record, "change the standbys of");
    new GroupServers(view).named(storage, Role.STORAGE);
    if (!storage.equals(record.storage())) return;
    throw refused(record, storage, "that server is the target, which sends its log to the archives")
        .get(
            record.standbys().isEmpty()
                ? "specify a different storage server; 'backstay status' lists them"
                : "first run: backstay volume standby promote %s %s"
                    .formatted(record.volume(), record.standbys().getFirst().storage()));
  }

  /**
   * @param there whether the server has a volume of that name
   * @param device path for the data
   * @param log path for the log
   * @throws RefusedException {@code bad-input}
   */
  public static StandbyPlan add(
      Head head,
      ProtectionRecord record,
      String storage,
      boolean there,
      Reply.DeviceFound device,
      DeviceFacts log)
      throws RefusedException {
    if (record.standby(storage).isPresent())
      return new StandbyPlan(head, record, storage, there, false);
    if (there)
      throw refused(record, storage, "that server already has a volume with this name")
          .get("backstay volume standby remove %s --server %s".formatted(record.volume(), storage));
    LogPlan plan = record.log().orElseThrow();
    LogPlan own =
        new LogPlan(
            log.path(),
            log.sizeBytes() > 0 ? log.sizeBytes() : plan.sizeBytes(),
            plan.tailBytes(),
            plan.onFull(),
            plan.cutSeconds());
    Standby next = new Standby(storage, device.facts().path(), own, device.source(), false);
    return new StandbyPlan(
        head,
        record.withStandbys(Stream.concat(record.standbys().stream(), Stream.of(next)).toList()),
        storage,
        false,
        false);
  }

  /** An attached device waits for its server, so it would never switch to a standby (rule AT1). */
  public static void requireDetached(
      ProtectionRecord record, String storage, Optional<Reply.VolumeFacts> atTarget)
      throws RefusedException {
    if (atTarget.flatMap(Reply.VolumeFacts::attachment).isEmpty()) return;
    throw refused(
            record, storage, "the volume is attached, and an attached device cannot fail over")
        .get("on the volume's host, run: backstay volume detach " + record.volume());
  }

  /** A device that the user provides must exist and be large enough for the volume. */
  public static void requireRoom(ProtectionRecord record, String storage, DeviceFacts device)
      throws RefusedException {
    if (device.kind() != DeviceFacts.Kind.ABSENT && device.sizeBytes() >= record.sizeBytes())
      return;
    boolean absent = device.kind() == DeviceFacts.Kind.ABSENT;
    throw new RefusedException(
        Refusal.of(
                absent ? RefusalCode.NOT_FOUND : RefusalCode.SOURCE_TOO_SMALL,
                absent
                    ? "nothing exists at %s on %s".formatted(device.path(), storage)
                    : "the device is smaller than the volume")
            .attempted("serve %s at %s, too".formatted(record.volume(), storage))
            .found(
                "%d bytes, but the volume needs %d"
                    .formatted(device.sizeBytes(), record.sizeBytes()))
            .next("specify a file or device that is large enough, or omit --device"));
  }

  /**
   * @throws RefusedException {@code not-found} if the server is not a standby and has no data for
   *     the volume
   */
  public static StandbyPlan remove(
      Head head, ProtectionRecord record, String storage, boolean there) throws RefusedException {
    boolean named = record.standby(storage).isPresent();
    if (!named && !there)
      throw refused(record, storage, "that server is not a standby for the volume")
          .get("backstay volume show " + record.volume());
    List<Standby> others =
        record.standbys().stream().filter(one -> !one.storage().equals(storage)).toList();
    return new StandbyPlan(
        head, named ? record.withStandbys(others) : record, storage, there, true);
  }

  private interface Refusing {
    RefusedException get(String next);
  }

  private static Refusing refused(ProtectionRecord record, String storage, String found) {
    return next ->
        new RefusedException(
            Refusal.of(
                    RefusalCode.BAD_INPUT,
                    "%s cannot be a standby for %s".formatted(storage, record.volume()))
                .attempted("change the standbys of " + record.volume())
                .found(found)
                .next(next));
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return storage;
  }

  @Override
  public String words() {
    return remove
        ? "%s no longer serves %s".formatted(storage, volume())
        : "%s also serves %s; the standby's log is not sent to any archive"
            .formatted(storage, volume());
  }
}

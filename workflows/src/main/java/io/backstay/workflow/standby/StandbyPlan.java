package io.backstay.workflow.standby;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.DeviceInfo;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A plan to add or remove a volume's standby.
 *
 * @param record the record after the change
 * @param existsAtStandby whether the standby server currently has the volume
 */
public record StandbyPlan(
    Head head, VolumeRecord record, String storage, boolean existsAtStandby, boolean remove)
    implements Plan {
  /**
   * Performs the checks that do not require contacting the storage server.
   *
   * @throws BackstayException {@code needs-log}, {@code unknown-server} or {@code bad-input}
   */
  public static void requireEligibleServer(CatalogView view, VolumeRecord record, String storage)
      throws BackstayException {
    ArchiveSelector.requireLoggedVolume(record, "change the standbys of");
    new ServerResolver(view).byName(storage, Role.STORAGE);
    if (!storage.equals(record.storage())) return;
    throw errorFactory(
            record, storage, "that server is the target, which sends its log to the archives")
        .create(
            record.standbys().isEmpty()
                ? "specify a different storage server; 'backstay status' lists them"
                : "first run: backstay volume standby promote %s %s"
                    .formatted(record.volume(), record.standbys().getFirst().storage()));
  }

  /**
   * @param existsAtStandby whether the server has a volume of that name
   * @param device path for the data
   * @param log path for the log
   * @throws BackstayException {@code bad-input}
   */
  public static StandbyPlan forAddition(
      Head head,
      VolumeRecord record,
      String storage,
      boolean existsAtStandby,
      Reply.DeviceFound device,
      DeviceInfo log)
      throws BackstayException {
    if (record.findStandby(storage).isPresent())
      return new StandbyPlan(head, record, storage, existsAtStandby, false);
    if (existsAtStandby)
      throw errorFactory(record, storage, "that server already has a volume with this name")
          .create(
              "backstay volume standby remove %s --server %s".formatted(record.volume(), storage));
    WriteLogConfig plan = record.log().orElseThrow();
    WriteLogConfig own =
        new WriteLogConfig(
            log.path(),
            log.sizeBytes() > 0 ? log.sizeBytes() : plan.sizeBytes(),
            plan.tailBytes(),
            plan.onFull(),
            plan.cutSeconds());
    StandbyServer next =
        new StandbyServer(storage, device.info().path(), own, device.source(), false);
    return new StandbyPlan(
        head,
        record.withStandbys(Stream.concat(record.standbys().stream(), Stream.of(next)).toList()),
        storage,
        false,
        false);
  }

  /** An attached device waits for its server, so it would never switch to a standby. */
  public static void requireNoAttachedDevice(
      VolumeRecord record, String storage, Optional<Reply.VolumeInfo> atTarget)
      throws BackstayException {
    if (atTarget.flatMap(Reply.VolumeInfo::attachment).isEmpty()) return;
    throw errorFactory(
            record, storage, "the volume is attached, and an attached device cannot fail over")
        .create("on the volume's host, run: backstay volume detach " + record.volume());
  }

  /** A device that the user provides must exist and be large enough for the volume. */
  public static void requireSpace(VolumeRecord record, String storage, DeviceInfo device)
      throws BackstayException {
    if (device.kind() != DeviceInfo.Kind.ABSENT && device.sizeBytes() >= record.sizeBytes()) return;
    boolean absent = device.kind() == DeviceInfo.Kind.ABSENT;
    throw new BackstayException(
        ErrorInfo.of(
                absent ? ErrorCode.NOT_FOUND : ErrorCode.SOURCE_TOO_SMALL,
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
   * @throws BackstayException {@code not-found} if the server is not a standby and has no data for
   *     the volume
   */
  public static StandbyPlan forRemoval(
      Head head, VolumeRecord record, String storage, boolean existsAtStandby)
      throws BackstayException {
    boolean named = record.findStandby(storage).isPresent();
    if (!named && !existsAtStandby)
      throw errorFactory(record, storage, "that server is not a standby for the volume")
          .create("backstay volume show " + record.volume());
    List<StandbyServer> others =
        record.standbys().stream().filter(standby -> !standby.storage().equals(storage)).toList();
    return new StandbyPlan(
        head, named ? record.withStandbys(others) : record, storage, existsAtStandby, true);
  }

  private interface ErrorFactory {
    BackstayException create(String next);
  }

  private static ErrorFactory errorFactory(VolumeRecord record, String storage, String found) {
    return next ->
        ErrorCode.BAD_INPUT
            .exception("%s cannot be a standby for %s".formatted(storage, record.volume()))
            .attempted("change the standbys of " + record.volume())
            .found(found)
            .next(next);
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
  public String description() {
    return remove
        ? "%s no longer serves %s".formatted(storage, volume())
        : "%s also serves %s; the standby's log is not sent to any archive"
            .formatted(storage, volume());
  }
}

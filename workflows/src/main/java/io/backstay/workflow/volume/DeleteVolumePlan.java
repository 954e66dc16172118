package io.backstay.workflow.volume;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The servers from which a volume is removed, in order. Archives come first, so nothing is removed
 * if one refuses (a held point, a missing grant). The storage server is next. Proxies come last,
 * because incoming log data would recreate the volume there.
 *
 * @param servers the archives and the storage server, except those that deleted the volume in an
 *     interrupted run. All proxies are always included, because any proxy may still receive the log
 *     until the storage server has removed the volume
 * @param retired the volume's new record, if it keeps its points
 */
public record DeleteVolumePlan(
    Head head,
    String volume,
    String storage,
    List<String> servers,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<VolumeRecord> retired)
    implements Plan.Persistent {
  public DeleteVolumePlan {
    servers = List.copyOf(servers);
  }

  /**
   * @param serversWithVolume names of the archives and storage servers that know the volume, and of
   *     all proxies in the group
   * @param left former archives of the volume that still have a copy
   * @throws BackstayException {@code wrong-state} if a standby serves the volume
   */
  public static DeleteVolumePlan choose(
      Head head, VolumeRecord record, Set<String> serversWithVolume, List<String> left)
      throws BackstayException {
    if (Names.isQuarantined(record.volume()))
      return new DeleteVolumePlan(
          head,
          record.volume(),
          record.storage(),
          Stream.concat(
                  left.stream(), record.allArchives().stream().filter(serversWithVolume::contains))
              .toList(),
          Optional.empty());
    requireNoStandby(record);
    Stream<String> known =
        Stream.concat(
            left.stream(),
            Stream.concat(record.allArchives().stream(), Stream.of(record.storage()))
                .filter(serversWithVolume::contains));
    Stream<String> proxies =
        record.shipping().stream()
            .flatMap(shipping -> shipping.allProxies().stream())
            // A retired volume does not keep its proxies from leaving the group.
            .filter(proxy -> record.retired().isEmpty() || serversWithVolume.contains(proxy));
    return new DeleteVolumePlan(
        head,
        record.volume(),
        record.storage(),
        Stream.concat(known, proxies).toList(),
        Optional.empty());
  }

  /**
   * Plans to retire a volume. Its proxies still deliver the changes that they hold.
   *
   * @param serversWithVolume names of the servers that know the volume
   * @throws BackstayException see {@link #requireRetirable}
   */
  public static DeleteVolumePlan forRetirement(
      Head head, VolumeRecord record, Set<String> serversWithVolume, Instant now)
      throws BackstayException {
    requireRetirable(record);
    return new DeleteVolumePlan(
        head,
        record.volume(),
        record.storage(),
        record.storages().stream().filter(serversWithVolume::contains).toList(),
        Optional.of(record.retired().isPresent() ? record : record.asRetired(now)));
  }

  /**
   * @throws BackstayException {@code unsupported} for a part of a virtual machine or a quarantined
   *     copy, or {@code wrong-state} while a standby serves the volume
   */
  public static void requireRetirable(VolumeRecord record) throws BackstayException {
    requireNoStandby(record);
    if (Names.isQuarantined(record.volume()))
      throw ErrorCode.UNSUPPORTED.exception(
          "%s is only a copy, and has no source".formatted(record.volume()));
    if (record.source().vmId().isPresent())
      throw ErrorCode.UNSUPPORTED
          .exception("a disk of a virtual machine cannot be retired")
          .next("to stop its backups and keep its points, see: backstay vm remove --help");
  }

  /**
   * Refuses if there is a standby. The standby must first be removed with a separate command, which
   * prints where its data is.
   *
   * @throws BackstayException {@code wrong-state} while a standby serves the volume
   */
  public static void requireNoStandby(VolumeRecord record) throws BackstayException {
    if (record.standbys().isEmpty()) return;
    String standby = record.standbys().getFirst().storage();
    throw ErrorCode.WRONG_STATE
        .exception("the volume has a standby")
        .attempted("delete " + record.volume())
        .found("%s serves it, too".formatted(standby))
        .next(
            "first run: backstay volume standby remove %s --server %s"
                .formatted(record.volume(), standby));
  }

  @Override
  public String server() {
    return storage;
  }

  @Override
  public String description() {
    if (retired.isPresent())
      return "release the source of %s on %s, and keep its points".formatted(volume, storage);
    if (Names.isQuarantined(volume))
      return "delete %s at %s".formatted(volume, String.join(", ", servers));
    return servers.isEmpty()
        ? "%s no longer exists on any server: remove its record".formatted(volume)
        : "delete %s on %s, then remove its record".formatted(volume, String.join(", ", servers));
  }
}

package io.backstay.client.volume;

import io.backstay.client.connection.FanOutResult;
import io.backstay.diagnosis.UncataloguedVolume;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command.AdoptVolume;
import io.backstay.wire.Command.FindVolumeRecord;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Adds a volume back to the catalog, using the records that other servers still have. */
final class VolumeAdopter {
  private final ServerRpc servers;
  private final String volume;

  VolumeAdopter(ServerRpc servers, String volume) {
    this.servers = servers;
    this.volume = volume;
  }

  VolumeClient.AdoptResult adopt() throws BackstayException, IOException, InterruptedException {
    List<String> all =
        FanOutResult.serversWithRoles(servers, Role.STORAGE, Role.PROXY, Role.ARCHIVE);
    // Ignore unreachable servers: the others may have the same record or a newer one.
    Map<String, Reply.Volumes> replies =
        FanOutResult.callAll(servers, all, new ListVolumes(), Reply.Volumes.class).replies();
    UncataloguedVolume found =
        UncataloguedVolume.findAll(Set.of(), replies).stream()
            .filter(unknownVolume -> unknownVolume.name().equals(volume))
            .findFirst()
            .orElseThrow(this::notFound);
    long epoch =
        replies.values().stream()
            .flatMap(volumes -> volumes.find(volume).stream())
            .mapToLong(Reply.VolumeInfo::epoch)
            .max()
            .orElse(0);
    VolumeRecord newest = newest(servers, found.servers());
    servers.callExpectingSuccess(ServerRpc.CATALOG, new AdoptVolume(newest, epoch));
    return new VolumeClient.AdoptResult(
        volume, newest.storage(), newest.allArchives(), found.servers());
  }

  private BackstayException notFound() {
    return ErrorCode.UNKNOWN_VOLUME
        .exception("no server has a volume named '%s'".formatted(volume))
        .attempted("adopt " + volume)
        .next("to see which volumes can be adopted: backstay doctor");
  }

  /** Versions are comparable only within one history; a rehearsal, for example, has its own. */
  private static boolean isOf(GroupHistory own, VolumeRecord record) {
    return record.history().filter(own::descendsFrom).isPresent();
  }

  private VolumeRecord newest(ServerRpc servers, List<String> serversWithVolume)
      throws IOException, BackstayException, InterruptedException {
    List<VolumeRecord> records = new ArrayList<>();
    for (String server : serversWithVolume) {
      Reply.SignedVolumeRecord signed =
          servers.query(server, new FindVolumeRecord(volume), Reply.SignedVolumeRecord.class);
      records.add(Cbor.decodeVolumeRecord(signed.record()));
    }
    GroupHistory own = servers.fetchCatalog().version().history();
    return records.stream()
        .max(
            Comparator.comparing((VolumeRecord record) -> isOf(own, record))
                .thenComparing(VolumeRecord::version))
        .orElseThrow(this::notFound);
  }
}

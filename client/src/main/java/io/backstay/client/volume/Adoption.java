package io.backstay.client.volume;

import io.backstay.client.connection.ServerAnswers;
import io.backstay.diagnosis.UnknownVolume;
import io.backstay.model.History;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command.AdoptVolume;
import io.backstay.wire.Command.FindRecord;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Adds a volume back to the catalog, using the records that other servers still have. */
record Adoption(Servers servers, String volume) {
  VolumeClient.Adopted run() throws RefusedException, IOException, InterruptedException {
    List<String> all = ServerAnswers.names(servers, Role.STORAGE, Role.PROXY, Role.ARCHIVE);
    // Ignore unreachable servers: the others may have the same record or a newer one.
    Map<String, Reply.Volumes> answers =
        ServerAnswers.ask(servers, all, new ListVolumes(), Reply.Volumes.class).answers();
    UnknownVolume found =
        UnknownVolume.of(Set.of(), answers).stream()
            .filter(one -> one.name().equals(volume))
            .findFirst()
            .orElseThrow(this::nobodyHasIt);
    long epoch =
        answers.values().stream()
            .flatMap(volumes -> volumes.find(volume).stream())
            .mapToLong(Reply.VolumeFacts::epoch)
            .max()
            .orElse(0);
    ProtectionRecord newest = newest(servers, found.servers());
    servers.tell(Servers.CATALOG, new AdoptVolume(newest, epoch));
    return new VolumeClient.Adopted(volume, newest.storage(), newest.copies(), found.servers());
  }

  private RefusedException nobodyHasIt() {
    return new RefusedException(
        Refusal.of(
                RefusalCode.UNKNOWN_VOLUME, "no server has a volume named '%s'".formatted(volume))
            .attempted("adopt " + volume)
            .next("to see which volumes can be adopted: backstay doctor"));
  }

  /** Versions are comparable only within one history; a rehearsal, for example, has its own. */
  private static boolean isOf(History own, ProtectionRecord record) {
    return record.history().filter(own::comesFrom).isPresent();
  }

  private ProtectionRecord newest(Servers servers, List<String> having)
      throws IOException, RefusedException, InterruptedException {
    List<ProtectionRecord> records = new ArrayList<>();
    for (String server : having) {
      Reply.SignedRecord signed =
          servers.ask(server, new FindRecord(volume), Reply.SignedRecord.class);
      records.add(Cbor.volume(signed.record()));
    }
    History own = servers.catalog().mark().history();
    return records.stream()
        .max(
            Comparator.comparing((ProtectionRecord one) -> isOf(own, one))
                .thenComparing(ProtectionRecord::version))
        .orElseThrow(this::nobodyHasIt);
  }
}

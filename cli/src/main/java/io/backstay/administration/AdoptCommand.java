package io.backstay.administration;

import io.backstay.command.GroupConnection;
import io.backstay.command.ServerAnswers;
import io.backstay.command.VolumeCommand;
import io.backstay.diagnosis.UnknownVolume;
import io.backstay.group.GroupFile;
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
import picocli.CommandLine.Command;

/** {@code volume adopt}. */
@Command(
    name = "adopt",
    description =
        "Add a volume to the catalog that servers still have, but the catalog does not know, for "
            + "example after it was put back to an older copy. 'backstay doctor' finds such "
            + "volumes. Nothing changes at the servers.",
    footer = "  backstay volume adopt vol0")
final class AdoptCommand extends VolumeCommand {
  /**
   * @param servers that have the volume
   */
  record Adopted(String volume, String storage, List<String> archives, List<String> servers) {}

  @Override
  public Integer call() throws Exception {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      List<String> all =
          ServerAnswers.names(servers, group, Role.STORAGE, Role.PROXY, Role.ARCHIVE);
      // If one does not answer, the others may have a newer record, or the same.
      Map<String, Reply.Volumes> answers =
          ServerAnswers.ask(servers, all, new ListVolumes(), Reply.Volumes.class).answers();
      UnknownVolume found =
          UnknownVolume.of(Set.of(), answers).stream()
              .filter(one -> one.name().equals(volume))
              .findFirst()
              .orElseThrow(this::nobodyHasIt);
      long epoch =
          answers.values().stream()
              .flatMap(its -> its.find(volume).stream())
              .mapToLong(Reply.VolumeFacts::epoch)
              .max()
              .orElse(0);
      ProtectionRecord newest = newest(servers, found.servers());
      Reply reply = servers.call(group.catalog().name(), new AdoptVolume(newest, epoch));
      GroupConnection.accepted(reply);
      Adopted adopted = new Adopted(volume, newest.storage(), newest.copies(), found.servers());
      shell
          .output()
          .object(
              adopted,
              () ->
                  "%s: adopted, at %s, backed up to %s; see what it needs: backstay doctor %s"
                      .formatted(
                          volume,
                          adopted.storage(),
                          String.join(", ", adopted.archives()),
                          volume));
    }
    return 0;
  }

  private RefusedException nobodyHasIt() {
    return new RefusedException(
        Refusal.of(RefusalCode.UNKNOWN_VOLUME, "no server has a volume '%s'".formatted(volume))
            .attempted("adopt " + volume)
            .next("backstay doctor shows volumes that can be adopted"));
  }

  /**
   * Versions can be compared only within one history, not with those of a rehearsal, for example.
   */
  private static boolean isOf(History own, ProtectionRecord record) {
    return record.history().filter(own::comesFrom).isPresent();
  }

  private ProtectionRecord newest(Servers servers, List<String> having)
      throws IOException, RefusedException, InterruptedException {
    List<ProtectionRecord> records = new ArrayList<>();
    for (String server : having) {
      Reply reply = GroupConnection.accepted(servers.call(server, new FindRecord(volume)));
      if (!(reply instanceof Reply.SignedRecord signed))
        throw new IOException("%s answered %s".formatted(server, reply.words()));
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

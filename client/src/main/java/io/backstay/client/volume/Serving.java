package io.backstay.client.volume;

import io.backstay.client.connection.VolumeRecords;
import io.backstay.client.server.UsedDisks;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** A logged volume on one storage server, with its state when this object was created. */
public final class Serving {
  private final Servers servers;
  private final String volume;
  private final String storage;
  private final Reply.VolumeFacts facts;
  private final Optional<Reply.LogFacts> log;

  /**
   * @param named the storage; null for the volume's target
   */
  Serving(Servers servers, String volume, String named)
      throws RefusedException, IOException, InterruptedException {
    this.servers = servers;
    this.volume = volume;
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    if (record.kind() == VolumeKind.PLAIN)
      throw new RefusedException(
          Refusal.of(RefusalCode.NEEDS_LOG, "Backstay does not serve plain volumes")
              .attempted("change how %s is served".formatted(volume)));
    this.storage = storage(record, named);
    this.facts = send(new Command.ListVolumes(volume));
    this.log = facts.log();
  }

  /** Empty if the volume is not being served. */
  public Optional<String> nbdUri() {
    return log.map(Reply.LogFacts::nbdUri);
  }

  /** The connected clients, apart from the attached device. */
  public List<String> nbdClients() {
    return facts.clients();
  }

  /** Empty if the volume is not attached. */
  public Optional<AttachmentStatus> attachment() {
    return facts.attachment();
  }

  /** Makes the server create the block device that has been configured on its host. */
  public void attach() throws RefusedException, IOException, InterruptedException {
    send(new Command.AttachVolume(volume));
  }

  /** The NBD clients that {@link #stop} would disconnect, and the users of the device. */
  public UsedDisks clients() {
    return UsedDisks.of(facts, UsedDisks.Outage.STOP);
  }

  public Served stop() throws RefusedException, IOException, InterruptedException {
    return Served.of(send(new Command.StopVolume(volume)));
  }

  public Served start() throws RefusedException, IOException, InterruptedException {
    return Served.of(send(new Command.StartVolume(volume)));
  }

  /** Discards the log, including any changes that have not reached the archive yet. */
  public Served reset() throws RefusedException, IOException, InterruptedException {
    return Served.of(
        send(new Command.ResetVolume(volume, log.map(Reply.LogFacts::session).orElse(0))));
  }

  /** Resumes serving the volume, accepting the loss of its newest writes. */
  public Served acceptLoss() throws RefusedException, IOException, InterruptedException {
    return Served.of(send(new Command.AcceptLoss(volume)));
  }

  private String storage(ProtectionRecord record, String storage) throws RefusedException {
    record.requireActive();
    if (storage == null) return record.storage();
    if (record.storages().contains(storage)) return storage;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "%s does not serve %s".formatted(storage, volume))
            .attempted("change how %s is served".formatted(volume))
            .found("the volume's storage servers: " + String.join(", ", record.storages())));
  }

  private Reply.VolumeFacts send(Command command)
      throws RefusedException, IOException, InterruptedException {
    Reply.Volumes all = servers.ask(storage, command, Reply.Volumes.class);
    return all.find(volume)
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(
                        RefusalCode.WRONG_STATE, "%s does not have %s".formatted(storage, volume))
                    .attempted("change how %s is served".formatted(volume))
                    .found(
                        "the catalog lists the volume on %s, so that server's files may be lost"
                            .formatted(storage))
                    .next("backstay doctor " + volume)));
  }

  /** The state of the volume after a change. */
  public record Served(
      String volume,
      String state,
      Optional<String> nbdUri,
      Optional<Integer> session,
      Optional<String> trouble) {
    static Served of(Reply.VolumeFacts facts) {
      return new Served(
          facts.volume(),
          facts.state(),
          facts.log().map(Reply.LogFacts::nbdUri),
          facts.log().map(Reply.LogFacts::session),
          facts.troubles().stream().findFirst().map(ReportedProblem::found));
    }
  }
}

package io.backstay.client.volume;

import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.server.NbdOutageImpact;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** A logged volume on one storage server, with its state when this object was created. */
public final class ServedVolumeClient {
  private final ServerRpc servers;
  private final String volume;
  private final String storage;
  private final Reply.VolumeInfo info;
  private final Optional<Reply.LogInfo> log;

  /**
   * @param named the storage; null for the volume's target
   */
  ServedVolumeClient(ServerRpc servers, String volume, String named)
      throws BackstayException, IOException, InterruptedException {
    this.servers = servers;
    this.volume = volume;
    VolumeRecord record = VolumeLookup.require(servers, volume);
    if (record.kind() == VolumeKind.PLAIN)
      throw ErrorCode.NEEDS_LOG
          .exception("Backstay does not serve plain volumes")
          .attempted("change how %s is served".formatted(volume));
    this.storage = storage(record, named);
    this.info = send(new Command.ListVolumes(volume));
    this.log = info.log();
  }

  /** Empty if the volume is not being served. */
  public Optional<String> nbdUri() {
    return log.map(Reply.LogInfo::nbdUri);
  }

  /** The connected clients, apart from the attached device. */
  public List<String> nbdClients() {
    return info.nbdClients();
  }

  /** Empty if the volume is not attached. */
  public Optional<AttachmentStatus> attachment() {
    return info.attachment();
  }

  /** Makes the server create the block device that has been configured on its host. */
  public void attachBlockDevice() throws BackstayException, IOException, InterruptedException {
    send(new Command.AttachVolume(volume));
  }

  /** The NBD clients that {@link #stopServing} would disconnect, and the users of the device. */
  public NbdOutageImpact previewStopImpact() {
    return NbdOutageImpact.of(info, NbdOutageImpact.OutageKind.STOP);
  }

  public ServingState stopServing() throws BackstayException, IOException, InterruptedException {
    return ServingState.of(send(new Command.StopVolume(volume)));
  }

  public ServingState startServing() throws BackstayException, IOException, InterruptedException {
    return ServingState.of(send(new Command.StartVolume(volume)));
  }

  /** Discards the log, including any changes that have not reached the archive yet. */
  public ServingState resetLog() throws BackstayException, IOException, InterruptedException {
    return ServingState.of(
        send(new Command.ResetVolumeLog(volume, log.map(Reply.LogInfo::session).orElse(0))));
  }

  /** Resumes serving the volume, accepting the loss of its newest writes. */
  public ServingState acceptLossAndResume()
      throws BackstayException, IOException, InterruptedException {
    return ServingState.of(send(new Command.AcceptLoss(volume)));
  }

  private String storage(VolumeRecord record, String storage) throws BackstayException {
    record.requireNotRetired();
    if (storage == null) return record.storage();
    if (record.storages().contains(storage)) return storage;
    throw ErrorCode.BAD_INPUT
        .exception("%s does not serve %s".formatted(storage, volume))
        .attempted("change how %s is served".formatted(volume))
        .found("the volume's storage servers: " + String.join(", ", record.storages()));
  }

  private Reply.VolumeInfo send(Command command)
      throws BackstayException, IOException, InterruptedException {
    Reply.Volumes all = servers.query(storage, command, Reply.Volumes.class);
    return all.find(volume)
        .orElseThrow(() ->
            ErrorCode.WRONG_STATE
                .exception("%s does not have %s".formatted(storage, volume))
                .attempted("change how %s is served".formatted(volume))
                .found(
                    "the catalog lists the volume on %s, so that server's files may be lost"
                        .formatted(storage))
                .next("backstay doctor " + volume));
  }

  /** The state of the volume after a change. */
  public record ServingState(
      String volume,
      String state,
      Optional<String> nbdUri,
      Optional<Integer> session,
      Optional<String> error) {
    static ServingState of(Reply.VolumeInfo info) {
      return new ServingState(
          info.volume(),
          info.state(),
          info.log().map(Reply.LogInfo::nbdUri),
          info.log().map(Reply.LogInfo::session),
          info.problems().stream().findFirst().map(ReportedProblem::found));
    }
  }
}

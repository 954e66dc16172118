package io.backstay.sim;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.OperationKind;
import io.backstay.model.PathPermission;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.FixedGroupKeys;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The six kinds of runs, with the same steps as the product's workflows. */
final class PlainWorkflowScripts {
  private static final Duration GRANTED_FOR = Duration.ofHours(2);

  private final SimulatedGroup group;
  private long nonces;

  PlainWorkflowScripts(SimulatedGroup group) {
    this.group = group;
  }

  /** An operator's grant for one destructive step. */
  SignedContent grant(RunAttempt steps, String command, String target) {
    return group
        .keys()
        .operatorSigner()
        .sign(
            new Grant(
                FixedGroupKeys.GROUP,
                steps.thisRun().runId(),
                command,
                steps.thisRun().volume(),
                Optional.empty(),
                target,
                Optional.empty(),
                group.worldEnv().now().plus(GRANTED_FOR),
                "nonce-" + ++nonces));
  }

  StoredRun.Script fullBackup(String volume, long bytesPerSecondMax) {
    Work work =
        new Work.FullBackup(group.archive().name(), group.archive().address(), bytesPerSecondMax);
    return steps ->
        steps.withReservation(
            OperationKind.FULL_BACKUP,
            epoch -> {
              steps.step("plan", () -> known(steps, volume));
              return steps.execute(
                  steps.request("s0", "full-backup", epoch, work), WorkResult.BackedUp.class);
            });
  }

  private static VolumeRecord known(RunAttempt steps, String volume)
      throws IOException, BackstayException, InterruptedException {
    return record(steps, volume)
        .orElseThrow(() -> ErrorCode.UNKNOWN_VOLUME.exception("no " + volume));
  }

  private static Optional<VolumeRecord> record(RunAttempt steps, String volume)
      throws IOException, BackstayException, InterruptedException {
    Reply.CatalogRecords records =
        steps.query("c0", new Command.ReadCatalog(), Reply.CatalogRecords.class);
    for (SignedContent signed : records.volumeRecords()) {
      VolumeRecord record = Cbor.decodeVolumeRecord(signed);
      if (record.volume().equals(volume)) return Optional.of(record);
    }
    return Optional.empty();
  }

  private static boolean knows(RunAttempt steps, String server, String volume)
      throws IOException, BackstayException, InterruptedException {
    return steps.query(server, new Command.ListVolumes(), Reply.Volumes.class).volumes().stream()
        .anyMatch(info -> info.volume().equals(volume) && !info.state().equals("CLEAR"));
  }

  private record AddPlan(VolumeRecord record, List<String> servers, boolean begun) {}

  StoredRun.Script addVolume(SourceVolume source) {
    return steps ->
        steps.withReservation(OperationKind.ADD_VOLUME, epoch -> added(steps, source, epoch));
  }

  private AddPlan added(RunAttempt steps, SourceVolume source, long epoch)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    AddPlan plan = steps.step("plan", () -> planned(steps, source));
    List<String> taken = new ArrayList<>();
    try {
      SignedContent signed =
          steps
              .step(
                  "write the record",
                  () ->
                      steps.query(
                          "c0",
                          new Command.WriteVolumeRecord(epoch, plan.record()),
                          Reply.SignedVolumeRecord.class))
              .record();
      for (String server : plan.servers()) {
        steps.execute(
            steps.request(server, "add-volume/" + server, epoch, new Work.AddVolume(signed)),
            WorkResult.VolumeAdded.class);
        taken.add(server);
      }
    } catch (BackstayException e) {
      if (!plan.begun() && e.error().code() != ErrorCode.SUPERSEDED)
        undo(steps, source.name(), taken, epoch);
      throw e;
    } catch (StoredRun.CancelledException e) {
      if (!plan.begun()) undo(steps, source.name(), taken, epoch);
      throw e;
    }
    return plan;
  }

  private static AddPlan planned(RunAttempt steps, SourceVolume source)
      throws IOException, BackstayException, InterruptedException {
    Optional<VolumeRecord> existing = record(steps, source.name());
    List<String> servers = new ArrayList<>();
    for (String server : List.of("s0", "a0")) {
      if (existing.isEmpty() || !knows(steps, server, source.name())) servers.add(server);
    }
    if (servers.isEmpty()) throw ErrorCode.ALREADY_EXISTS.exception("there is " + source.name());
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume(source.name())
            .kind(VolumeKind.PLAIN)
            .sizeBytes(source.sizeBytes())
            .device(source.path())
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build();
    return new AddPlan(existing.orElse(record), servers, existing.isPresent());
  }

  private static void undo(RunAttempt steps, String volume, List<String> taken, long epoch)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    Work work = new Work.DeleteVolume(Optional.empty());
    for (String server : taken.reversed())
      steps.executeDetached(
          steps.request(server, "undo-add-volume/" + server, epoch, work),
          WorkResult.VolumeDeleted.class);
    steps.detached(
        "undo the record",
        () -> steps.query("c0", new Command.RemoveVolumeRecord(epoch, volume), Reply.Done.class));
  }

  StoredRun.Script deleteVolume(String volume) {
    return steps ->
        steps.withReservation(
            OperationKind.DELETE_VOLUME,
            epoch -> {
              Work work = new Work.DeleteVolume(Optional.of(grant(steps, "delete-volume", "")));
              List<String> servers = steps.step("plan", () -> knowing(steps, volume));
              for (String server : servers)
                steps.execute(
                    steps.request(server, "delete-volume/" + server, epoch, work),
                    WorkResult.VolumeDeleted.class);
              return steps.step(
                  "remove the record",
                  () ->
                      steps.query(
                          "c0", new Command.RemoveVolumeRecord(epoch, volume), Reply.Done.class));
            });
  }

  private static List<String> knowing(RunAttempt steps, String volume)
      throws IOException, BackstayException, InterruptedException {
    List<String> servers = new ArrayList<>();
    for (String server : List.of("a0", "s0")) {
      if (knows(steps, server, volume)) servers.add(server);
    }
    return servers;
  }

  StoredRun.Script deletePoint(String volume, long gid) {
    return steps ->
        steps.withReservation(
            OperationKind.DELETE_POINT,
            epoch -> {
              SignedContent grant = grant(steps, "delete-point", Long.toString(gid));
              Work work = new Work.DeletePoint(gid, Optional.of(grant));
              return steps.execute(
                  steps.request("a0", "delete-point", epoch, work), WorkResult.PointDeleted.class);
            });
  }

  /**
   * @param onto the server on the target's host: the archive, or a storage that receives the image
   */
  StoredRun.Script restore(
      String volume,
      long gid,
      SimulatedServer onto,
      String path,
      Work.OverwriteMode overwrite,
      long bytesPerSecondMax) {
    Optional<Work.RestoreReceiver> receiver =
        onto.equals(group.archive())
            ? Optional.empty()
            : Optional.of(new Work.RestoreReceiver(onto.name(), onto.address()));
    String host = onto.host().name();
    return steps -> {
      Optional<SignedContent> grant =
          overwrite == Work.OverwriteMode.OVERWRITE
              ? Optional.of(grant(steps, "restore", PathPermission.formatHostPath(host, path)))
              : Optional.empty();
      Work work = new Work.Restore(gid, host, receiver, path, overwrite, bytesPerSecondMax, grant);
      return steps.executeWithHold(
          steps.requestWithHold("a0", "restore", gid, work), WorkResult.Restored.class);
    };
  }

  StoredRun.Script verify(String volume, long gid, long bytesPerSecondMax) {
    Work work = new Work.Verify(gid, bytesPerSecondMax);
    return steps ->
        steps.executeWithHold(
            steps.requestWithHold("a0", "verify", gid, work), WorkResult.Verified.class);
  }
}

package io.backstay.sim.flow;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.Grant;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.FixedGroupKeys;
import io.backstay.sim.RunAttempt;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.StoredRun;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/** The runs for logged volumes, with the same steps as the product's workflows. */
final class FlowWorkflowScripts {
  private static final Duration GRANTED_FOR = Duration.ofDays(30);

  private final SimulatedGroup group;
  private long nonces;

  FlowWorkflowScripts(SimulatedGroup group) {
    this.group = group;
  }

  /** An operator's grant for one destructive step. */
  private Optional<SignedContent> grant(RunAttempt steps, String command, String target) {
    return Optional.of(
        group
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
                    "nonce-" + ++nonces)));
  }

  StoredRun.Script addVolume(VolumeRecord record) {
    return steps ->
        steps.withReservation(
            OperationKind.ADD_VOLUME,
            epoch -> {
              SignedContent signed =
                  steps
                      .step(
                          "write the record",
                          () ->
                              steps.query(
                                  "c0",
                                  new Command.WriteVolumeRecord(epoch, record),
                                  Reply.SignedVolumeRecord.class))
                      .record();
              List<String> servers = new ArrayList<>(record.allArchives());
              servers.add(record.storage());
              for (String server : servers)
                steps.execute(
                    steps.request(
                        server, "add-volume/" + server, epoch, new Work.AddVolume(signed)),
                    WorkResult.VolumeAdded.class);
              return servers;
            });
  }

  /**
   * Changes the catalog's current record, which another run may have changed meanwhile.
   *
   * @param notified servers that get the new record, in this order
   */
  StoredRun.Script setVolume(
      String volume,
      UnaryOperator<VolumeRecord> change,
      Function<VolumeRecord, List<String>> notified) {
    return steps ->
        steps.withReservation(
            OperationKind.SET_VOLUME,
            epoch -> {
              SignedContent signed =
                  steps.step("write the next record", () -> written(steps, epoch, volume, change));
              return sendRecord(steps, epoch, signed, notified.apply(read(signed)));
            });
  }

  private static SignedContent sendRecord(
      RunAttempt steps, long epoch, SignedContent signed, List<String> servers)
      throws BackstayException, StoredRun.CancelledException, InterruptedException {
    for (String server : servers)
      steps.execute(
          steps.request(server, "record/" + server, epoch, new Work.SetVolume(signed)),
          WorkResult.VolumeSet.class);
    return signed;
  }

  static VolumeRecord read(SignedContent signed) {
    try {
      return Cbor.decodeVolumeRecord(signed);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Adds the volume to another server: a standby, or an archive for replications.
   *
   * @param change the change of the record
   */
  StoredRun.Script addToServer(
      String volume, String server, UnaryOperator<VolumeRecord> change, List<String> notified) {
    return steps ->
        steps.withReservation(
            OperationKind.SET_VOLUME,
            epoch -> {
              SignedContent signed =
                  steps.step("write the next record", () -> written(steps, epoch, volume, change));
              boolean there = steps.step("look", () -> knows(steps, server, volume));
              if (!there)
                steps.execute(
                    steps.request(server, "add/" + server, epoch, new Work.AddVolume(signed)),
                    WorkResult.VolumeAdded.class);
              return sendRecord(steps, epoch, signed, notified);
            });
  }

  private static boolean knows(RunAttempt steps, String server, String volume)
      throws BackstayException, IOException, InterruptedException {
    return steps.query(server, new Command.ListVolumes(), Reply.Volumes.class).volumes().stream()
        .anyMatch(info -> info.volume().equals(volume) && !info.state().equals("CLEAR"));
  }

  private static SignedContent written(
      RunAttempt steps, long epoch, String volume, UnaryOperator<VolumeRecord> change)
      throws BackstayException, IOException, InterruptedException {
    Reply.CatalogRecords records =
        steps.query("c0", new Command.ReadCatalog(), Reply.CatalogRecords.class);
    for (SignedContent signed : records.volumeRecords()) {
      VolumeRecord now = read(signed);
      if (now.volume().equals(volume))
        return steps
            .query(
                "c0",
                new Command.WriteVolumeRecord(epoch, change.apply(now)),
                Reply.SignedVolumeRecord.class)
            .record();
    }
    throw new IllegalStateException("no record of " + volume);
  }

  StoredRun.Script fullBackup(String storage, String archive, long bytesPerSecondMax) {
    Work work = new Work.FullBackup(archive, group.server(archive).address(), bytesPerSecondMax);
    return steps ->
        steps.withReservation(
            OperationKind.FULL_BACKUP,
            epoch ->
                steps.execute(
                    steps.request(storage, "full-backup", epoch, work), WorkResult.BackedUp.class));
  }

  /** Refused if the archive has no point to compare with, or if there is no gap (rules H1, H3). */
  StoredRun.Script hashBackup(String storage, String archive, long bytesPerSecondMax) {
    Work work = new Work.HashBackup(archive, group.server(archive).address(), bytesPerSecondMax);
    return steps ->
        steps.withReservation(
            OperationKind.HASH_BACKUP,
            epoch ->
                steps.execute(
                    steps.request(storage, "hash-backup", epoch, work), WorkResult.BackedUp.class));
  }

  StoredRun.Script snapshot(VolumeRecord record, Optional<String> label) {
    return steps ->
        steps.execute(
            steps.request(record.storage(), "snapshot", 0, new Work.Snapshot(label)),
            WorkResult.SnapshotMade.class);
  }

  StoredRun.Script restore(
      VolumeRecord record, String archive, long gid, SimulatedServer onto, String path) {
    Optional<Work.RestoreReceiver> receiver =
        onto.self().role() == Role.ARCHIVE
            ? Optional.empty()
            : Optional.of(new Work.RestoreReceiver(onto.name(), onto.address()));
    Work work =
        new Work.Restore(
            gid,
            onto.host().name(),
            receiver,
            path,
            Work.OverwriteMode.ONLY_EMPTY,
            0,
            Optional.empty());
    return steps ->
        steps.executeWithHold(
            steps.requestWithHold(archive, "restore", gid, work), WorkResult.Restored.class);
  }

  StoredRun.Script verify(String archive, long gid) {
    return steps ->
        steps.executeWithHold(
            steps.requestWithHold(archive, "verify", gid, new Work.Verify(gid, 0)),
            WorkResult.Verified.class);
  }

  StoredRun.Script apply(String volume, String archive, long gid) {
    return steps -> {
      Work work = new Work.Apply(gid, grant(steps, "apply", Long.toString(gid)));
      return steps.withReservation(
          OperationKind.APPLY,
          epoch ->
              steps.execute(
                  steps.request(archive, "apply", epoch, work), WorkResult.Applied.class));
    };
  }

  StoredRun.Script merge(String volume, String archive, long from, long to) {
    return steps -> {
      Work work = new Work.Merge(from, to, grant(steps, "merge", "%d-%d".formatted(from, to)));
      return steps.withReservation(
          OperationKind.MERGE,
          epoch ->
              steps.execute(steps.request(archive, "merge", epoch, work), WorkResult.Merged.class));
    };
  }

  StoredRun.Script deletePoint(String volume, String archive, long gid) {
    return steps -> {
      Work work = new Work.DeletePoint(gid, grant(steps, "delete-point", Long.toString(gid)));
      return steps.withReservation(
          OperationKind.DELETE_POINT,
          epoch ->
              steps.execute(
                  steps.request(archive, "delete-point", epoch, work),
                  WorkResult.PointDeleted.class));
    };
  }

  /** Like the next two scripts, this needs no reservation (rule R1). */
  StoredRun.Script replicate(String from, String to, long bytesPerSecondMax) {
    Work work = RecordFixtures.replicate(to, bytesPerSecondMax);
    return steps ->
        steps.execute(steps.request(from, "replicate", 0, work), WorkResult.Replicated.class);
  }

  StoredRun.Script setRetention(String volume, String archive, RetentionPolicy policy) {
    var set = new Work.SetRetention(Optional.of(policy), Optional.empty());
    return steps ->
        steps.execute(
            steps.request(
                archive,
                "set-retention",
                0,
                set.withGrant(grant(steps, "retain", set.grantTarget()))),
            WorkResult.RetentionSet.class);
  }

  StoredRun.Script retain(String archive) {
    return steps ->
        steps.execute(
            steps.request(archive, "retain", 0, new Work.Retain()), WorkResult.Retained.class);
  }

  /** The points that the archive would remove. */
  StoredRun.Script planRetention(String volume, String archive) {
    Command plan = Command.PreviewRetention.forCurrentPolicy(volume);
    return steps ->
        steps.step(
            "plan", () -> steps.query(archive, plan, Reply.RemovalDecisionList.class).summary());
  }

  /** All points of the volume at an archive, including dirty ones. */
  StoredRun.Script points(String volume, String archive) {
    return steps -> steps.step("list", () -> allPoints(steps, volume, archive));
  }

  private static List<Point> allPoints(RunAttempt steps, String volume, String archive)
      throws BackstayException, IOException, InterruptedException {
    List<Point> points = new ArrayList<>();
    Optional<Command.ListPoints> ask = Optional.of(new Command.ListPoints(volume));
    while (ask.isPresent()) {
      Reply.Points page = steps.query(archive, ask.get(), Reply.Points.class);
      points.addAll(page.points());
      ask = ask.get().nextPageRequest(page);
    }
    return points;
  }

  StoredRun.Script keep(String volume, String archive, long gid, boolean kept) {
    return steps ->
        steps.step(
            "keep",
            () ->
                steps.queryAsOperator(
                    archive, new Command.SetMergeProtection(volume, gid, kept), Reply.Done.class));
  }

  /** Serves a point immediately (rule X8). */
  StoredRun.Script openExport(
      String volume, String archive, long gid, String name, boolean writable) {
    Command open = new Command.OpenExport(volume, gid, name, writable);
    return steps ->
        steps.step("open", () -> steps.queryAsOperator(archive, open, Reply.Exports.class));
  }

  StoredRun.Script closeExport(String volume, String archive, String name) {
    Command close = new Command.CloseExport(volume, name);
    return steps ->
        steps.step("close", () -> steps.queryAsOperator(archive, close, Reply.Done.class));
  }

  /** The reason why the archive's copy of a volume is not advancing, if there is one. */
  StoredRun.Script missing(String volume, String archive) {
    return steps -> steps.step("missing", () -> missing(steps, volume, archive));
  }

  private static Optional<String> missing(RunAttempt steps, String volume, String archive)
      throws IOException, BackstayException, InterruptedException {
    return steps.query(archive, new Command.ListVolumes(), Reply.Volumes.class).volumes().stream()
        .filter(info -> info.volume().equals(volume))
        .flatMap(info -> info.diffChainInfo().stream())
        .flatMap(chain -> chain.missing().stream())
        .findFirst();
  }

  /** Ignores unreachable servers. */
  private static String kicked(RunAttempt steps, String server, VolumeRecord record)
      throws InterruptedException {
    try {
      return steps.call(server, new Command.Kick(record.volume())).toString();
    } catch (IOException e) {
      return e.toString();
    }
  }

  StoredRun.Script kick(VolumeRecord record) {
    List<String> servers = new ArrayList<>(record.shipping().orElseThrow().proxies());
    servers.add(record.storage());
    return steps -> {
      for (String server : servers)
        steps.step("kick " + server, () -> kicked(steps, server, record));
      return servers;
    };
  }
}

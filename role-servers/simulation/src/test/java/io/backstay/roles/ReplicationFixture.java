package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;

/** A logged volume at one archive, and another archive that will get its points. */
abstract class ReplicationFixture {
  static final int BYTES = 12 * MIB;
  static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  final JumpingClockEnv time = new JumpingClockEnv(AcceleratedEnv.withFactor(20));
  InMemoryGroup group;
  LoggedVolumeFixture source;
  private int operations;
  VolumeRecord record;

  void setUp() throws Exception {
    group = new InMemoryGroup(clock());
    source = new LoggedVolumeFixture(group, BYTES);
    beforeStart();
    group.start();
    group.proxy.start();
    group.otherArchive.disk.directory("/restore").list();
    group.otherArchive.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    record = source.record(1, BYTES, ShippingSettings.defaults(List.of("p0"))).withReplica("a1");
    runToCompletion(group.storage, new Work.SetVolume(InMemoryGroup.signed(record)), 2);
    runToCompletion(group.otherArchive, InMemoryGroup.addWork(record), 3);
    source.fill();
    source.backUp("run/full");
    takeSnapshots(2);
    // The archive receives this record with the log, like all later records.
    LoggedVolumeFixture.await(() -> recordVersion(group.archive) == 2);
  }

  void beforeStart() {}

  Env clock() {
    return time;
  }

  static Reply.VolumeInfo volumeAt(InMemoryGroup.Server server) throws Exception {
    Reply reply = server.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst();
  }

  static long recordVersion(InMemoryGroup.Server server) throws Exception {
    return volumeAt(server).recordVersion();
  }

  @AfterEach
  void tearDown() throws Exception {
    group.killAll();
  }

  void takeSnapshots(int many) throws Exception {
    for (int i = 0; i < many; i++) {
      source.write(20);
      source.snapshot("run/snapshot" + operations++);
    }
    source.awaitPoint(source.newestGid());
  }

  /** Sets this record at archive and storage, as after a synchronization. */
  void applyRecord(VolumeRecord next) throws Exception {
    record = next;
    for (InMemoryGroup.Server server : List.of(group.archive, group.storage))
      runToCompletion(server, new Work.SetVolume(InMemoryGroup.signed(next)), 4 + next.version());
  }

  /** Both archives get the log (rule R5). */
  void synchronize() throws Exception {
    runReplication();
    applyRecord(record.withAddedArchive("a1"));
    takeSnapshots(1);
    runReplication();
  }

  WorkResult runToCompletion(InMemoryGroup.Server server, Work work, long epoch) throws Exception {
    String operation = "run%d/%s".formatted(operations++, server.self.name());
    server.start(operation, epoch, work);
    OperationReport report = server.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return report.result().orElseThrow();
  }

  WorkResult.Replicated runReplication() throws Exception {
    return runReplication(false);
  }

  /** Sends as few points as possible. */
  WorkResult.Replicated runFoldedReplication() throws Exception {
    return (WorkResult.Replicated)
        runToCompletion(
            group.archive, new Work.Replicate("a1", 0, false, Optional.empty(), true), 0);
  }

  WorkResult.Replicated runReplication(boolean newestOnly) throws Exception {
    return (WorkResult.Replicated)
        runToCompletion(
            group.archive, new Work.Replicate("a1", 0, newestOnly, Optional.empty(), false), 0);
  }

  List<Point> replicas() throws Exception {
    Reply reply =
        group.otherArchive.service.handle(InMemoryGroup.WORKER, new Command.ListPoints("vol0"));
    return ((Reply.Points) reply).points();
  }

  /** Each point at the replica must have the data of its moment. */
  void assertReplicasMatch() throws Exception {
    for (Point point : replicas()) {
      if (!source.history.containsKey(point.gid())) continue;
      String path = "/restore/replica" + operations++;
      runToCompletion(
          group.otherArchive,
          new Work.Restore(
              point.gid(),
              "n4",
              Optional.empty(),
              path,
              Work.OverwriteMode.ONLY_EMPTY,
              0,
              Optional.empty()),
          0);
      assertThat(InMemoryGroup.read(group.otherArchive.disk, path))
          .as("gid %d", point.gid())
          .isEqualTo(source.history.get(point.gid()));
    }
  }

  static List<Long> gids(List<Point> points) {
    return points.stream().map(Point::gid).toList();
  }
}

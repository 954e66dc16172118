package io.backstay.roles;

import static io.backstay.roles.TwinGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;

/** A logged volume at one archive, and another archive that will get its points. */
abstract class TwoArchives {
  static final int BYTES = 12 * MIB;
  static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  final JumpingTime time = new JumpingTime(FasterTime.by(20));
  TwinGroup group;
  LoggedSource source;
  private int operations;
  VolumeRecord record;

  void begin() throws Exception {
    group = new TwinGroup(clock());
    source = new LoggedSource(group, BYTES);
    group.start();
    group.proxy.start();
    group.otherArchive.disk.directory("/restore").list();
    group.otherArchive.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    record = source.record(1, BYTES, ShippingSettings.defaults(List.of("p0"))).withReplica("a1");
    done(group.storage, new Work.SetVolume(TwinGroup.signed(record)), 2);
    done(group.otherArchive, TwinGroup.add(record), 3);
    source.fill();
    source.backUp("run/full");
    snapshots(2);
    // The archive receives this record with the log, like all later records.
    LoggedSource.await(() -> recordVersion(group.archive) == 2);
  }

  Env clock() {
    return time;
  }

  static Reply.VolumeInfo volumeAt(TwinGroup.Server server) throws Exception {
    Reply reply = server.service.handle(TwinGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst();
  }

  static long recordVersion(TwinGroup.Server server) throws Exception {
    return volumeAt(server).recordVersion();
  }

  @AfterEach
  void stop() throws Exception {
    group.die();
  }

  void snapshots(int many) throws Exception {
    for (int i = 0; i < many; i++) {
      source.write(20);
      source.snapshot("run/snapshot" + operations++);
    }
    source.awaitPoint(source.newest());
  }

  /** Sets this record at archive and storage, as after a synchronization. */
  void goBy(VolumeRecord next) throws Exception {
    record = next;
    for (TwinGroup.Server server : List.of(group.archive, group.storage))
      done(server, new Work.SetVolume(TwinGroup.signed(next)), 4 + next.version());
  }

  /** Both archives get the log (rule R5). */
  void synchronize() throws Exception {
    replicated();
    goBy(record.withArchive("a1"));
    snapshots(1);
    replicated();
  }

  int spooled() throws Exception {
    return volumeAt(group.proxy).spool().orElseThrow().diffs();
  }

  WorkResult done(TwinGroup.Server server, Work work, long epoch) throws Exception {
    String operation = "run%d/%s".formatted(operations++, server.self.name());
    server.start(operation, epoch, work);
    OperationReport report = server.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return report.result().orElseThrow();
  }

  WorkResult.Replicated replicated() throws Exception {
    return replicated(false);
  }

  /** Sends as few points as possible. */
  WorkResult.Replicated folded() throws Exception {
    return (WorkResult.Replicated)
        done(group.archive, new Work.Replicate("a1", 0, false, Optional.empty(), true), 0);
  }

  WorkResult.Replicated replicated(boolean newestOnly) throws Exception {
    return (WorkResult.Replicated)
        done(group.archive, new Work.Replicate("a1", 0, newestOnly, Optional.empty(), false), 0);
  }

  List<Point> replicas() throws Exception {
    Reply reply =
        group.otherArchive.service.handle(TwinGroup.WORKER, new Command.ListPoints("vol0"));
    return ((Reply.Points) reply).points();
  }

  /** Each point at the replica must have the data of its moment. */
  void assertReplicasAreRight() throws Exception {
    for (Point point : replicas()) {
      if (!source.history.containsKey(point.gid())) continue;
      String path = "/restore/replica" + operations++;
      done(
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
      assertThat(TwinGroup.read(group.otherArchive.disk, path))
          .as("gid %d", point.gid())
          .isEqualTo(source.history.get(point.gid()));
    }
  }

  static List<Long> gids(List<Point> points) {
    return points.stream().map(Point::gid).toList();
  }
}

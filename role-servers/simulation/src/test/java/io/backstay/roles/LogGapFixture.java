package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** A logged volume with two points at its archive. A part of its log will be lost. */
abstract class LogGapFixture {
  static final int BYTES = 8 * MIB;
  static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  final InMemoryGroup group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
  final LoggedVolumeFixture source = new LoggedVolumeFixture(group, BYTES);
  int runs = 10;

  @BeforeEach
  void setUp() throws Exception {
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    source.backUp("run/full");
    writeAndTakeASnapshot();
  }

  @AfterEach
  void tearDown() {
    group.killAll();
  }

  void writeAndTakeASnapshot() throws Exception {
    source.write(20);
    source.snapshot("run/snapshot" + runs++);
    source.awaitPoint(source.newestGid());
  }

  void reset() throws Exception {
    group.storage.service.handle(
        OPERATOR, new Command.ResetVolumeLog("vol0", source.logInfo().session()));
  }

  OperationReport hashBackup() throws Exception {
    String operation = "run/hash" + runs;
    group.storage.start(operation, runs++, new Work.HashBackup("a0", group.archive.address, 0));
    return group.storage.await(operation);
  }

  void catchUp() throws Exception {
    OperationReport report = hashBackup();
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    long gid = ((WorkResult.BackedUp) report.result().orElseThrow()).gid();
    source.history.put(gid, source.model.clone());
    source.awaitPoint(gid);
  }

  void assertAllRestored() throws Exception {
    writeAndTakeASnapshot();
    assertThat(group.points()).extracting(Point::gid).containsAll(source.history.keySet());
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }
}

package io.backstay.roles;

import static io.backstay.roles.TwinGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.model.OperationReport;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.seam.Env;
import io.backstay.seam.SourceIdentity;
import io.backstay.twin.Brief;
import io.backstay.twin.MemoryDisk;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A logged volume with two proxies and two archives. Each copy of the group starts with the same
 * disks, so a test of a failure takes only milliseconds.
 */
final class FailingGroup implements AutoCloseable {
  static final String DEVICE = "/dev/data";
  private static final int BYTES = 2 * MIB;
  private static final int LOG_BYTES = 8 * MIB;

  /** Several groups exist at the same time. */
  private static final int BUFFERS = 4;

  /** Diffs count as late after this time, so that tests need not wait. */
  private static final Duration LATER = Duration.ofMinutes(2);

  final TwinGroup group;
  final LoggedSource source;
  private final Env clock;
  private VolumeRecord record;
  private int runs = 100;

  private FailingGroup(Env clock) {
    this.clock = clock;
    this.group = new TwinGroup(clock);
    this.source = new LoggedSource(group, BYTES);
    for (TwinGroup.Server server : group.all()) server.buffers = BUFFERS;
  }

  /** Creates a group with a full backup at each of two archives. */
  static FailingGroup make() throws Exception {
    return make(List.of("a0", "a1"));
  }

  /** Creates a group with a full backup at each of these archives. */
  static FailingGroup make(List<String> archives) throws Exception {
    FailingGroup made = new FailingGroup(FasterTime.by(20));
    TwinGroup group = made.group;
    group.storage.disk.directory("/dev").list();
    group.storage.disk.devices().create(DEVICE, BYTES).close();
    for (TwinGroup.Server server : made.servers().values()) server.start();
    made.record =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.LOGGED)
            .sizeBytes(BYTES)
            .device(DEVICE)
            .storage("s0")
            .archives(archives)
            .primary("a0")
            .log(Optional.of(Brief.logPlan(group.ownPlace().log(), LOG_BYTES, MIB)))
            .shipping(Optional.of(ShippingSettings.defaults(List.of("p0", "p1"))))
            .source(SourceIdentity.read(group.storage.disk.devices(), DEVICE))
            .build();
    for (String archive : archives) made.add(made.server(archive));
    made.add(group.storage);
    made.source.fill();
    for (String archive : archives) made.backUp(archive);
    made.change();
    made.awaitDelivery(archives);
    group.die();
    return made;
  }

  /** Another group with the same disks. */
  FailingGroup twin() throws Exception {
    FailingGroup twin = new FailingGroup(clock);
    twin.record = record;
    twin.runs = runs;
    twin.source.model = source.model.clone();
    twin.source.history.putAll(source.history);
    Map<String, TwinGroup.Server> mine = servers();
    for (Map.Entry<String, TwinGroup.Server> server : twin.servers().entrySet()) {
      server.getValue().disk = mine.get(server.getKey()).disk.copy();
      server.getValue().start();
    }
    return twin;
  }

  Map<String, TwinGroup.Server> servers() {
    Map<String, TwinGroup.Server> servers = new TreeMap<>();
    for (TwinGroup.Server server : group.all())
      if (server != group.otherStorage) servers.put(server.self.name(), server);
    return servers;
  }

  TwinGroup.Server server(String name) {
    return servers().get(name);
  }

  void add(TwinGroup.Server server) throws Exception {
    done(server, TwinGroup.add(record));
  }

  void backUp(String archive) throws Exception {
    done(group.storage, new Work.FullBackup(archive, server(archive).address, 0));
  }

  OperationReport done(TwinGroup.Server server, Work work) throws Exception {
    String operation = "run%d/%s".formatted(runs, server.self.name());
    server.start(operation, runs++, work);
    OperationReport report = server.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return report;
  }

  /** Makes a cut that contains a write. */
  void change() throws Exception {
    source.write(5);
    source.snapshot("run/change" + runs++);
  }

  /** Returns when a proxy has everything and the storage has released it. */
  void awaitSent() throws Exception {
    LoggedSource.await(
        () -> source.shipping().sent().filter(cut -> cut.gid() >= source.newest()).isPresent());
  }

  void awaitDelivery(Collection<String> archives) throws Exception {
    for (String archive : archives)
      LoggedSource.await(() ->
          info(server(archive))
              .flatMap(Reply.VolumeInfo::chain)
              .flatMap(Reply.ChainInfo::latestGid)
              .filter(gid -> gid >= source.newest())
              .isPresent());
  }

  static Optional<Reply.VolumeInfo> info(TwinGroup.Server server) throws Exception {
    Reply reply = server.service.handle(TwinGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).find("vol0");
  }

  /** Whether a proxy has diffs that an archive does not have yet. */
  boolean isUnderWay() throws Exception {
    for (TwinGroup.Server proxy : List.of(group.proxy, group.otherProxy))
      if (info(proxy).flatMap(Reply.VolumeInfo::spool).filter(it -> it.diffs() > 0).isPresent())
        return true;
    return false;
  }

  void lose(TwinGroup.Server server) throws Exception {
    if (server.service != null) server.die();
    server.disk = new MemoryDisk();
    server.start();
  }

  /** The evidence that {@code doctor} would see some time later. */
  VolumeEvidence evidence() throws Exception {
    Map<String, Reply.Volumes> heard = new HashMap<>();
    for (TwinGroup.Server server : servers().values())
      if (server.service != null)
        heard.put(
            server.self.name(),
            (Reply.Volumes) server.service.handle(TwinGroup.WORKER, new Command.ListVolumes()));
    return new VolumeEvidence(
            "c0", CopyCondition.HEALTHY, record, heard, Map.of(), clock.now().plus(LATER))
        .withDeviceInfo(this::ask);
  }

  private <T extends Reply> Optional<T> ask(String server, Command command, Class<T> expected) {
    try {
      return Optional.of(expected.cast(group.storage.service.handle(TwinGroup.WORKER, command)));
    } catch (Exception e) {
      throw new AssertionError("%s was asked %s".formatted(server, command), e);
    }
  }

  @Override
  public void close() {
    group.die();
  }
}

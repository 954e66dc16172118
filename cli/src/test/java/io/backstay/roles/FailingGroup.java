package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.OperationReport;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.platform.Env;
import io.backstay.platform.SourceIdentity;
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

  final InMemoryGroup group;
  final LoggedVolumeFixture source;
  private final Env clock;
  private VolumeRecord record;
  private int runs = 100;

  private FailingGroup(Env clock) {
    this.clock = clock;
    this.group = new InMemoryGroup(clock);
    this.source = new LoggedVolumeFixture(group, BYTES);
    for (InMemoryGroup.Server server : group.servers()) server.buffers = BUFFERS;
  }

  /** Creates a group with a full backup at each of two archives. */
  static FailingGroup create() throws Exception {
    return create(List.of("a0", "a1"));
  }

  /** Creates a group with a full backup at each of these archives. */
  static FailingGroup create(List<String> archives) throws Exception {
    FailingGroup made = new FailingGroup(AcceleratedEnv.withFactor(20));
    InMemoryGroup group = made.group;
    group.storage.disk.directory("/dev").list();
    group.storage.disk.devices().create(DEVICE, BYTES).close();
    for (InMemoryGroup.Server server : made.servers().values()) server.start();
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
            .log(
                Optional.of(
                    RecordFixtures.writeLogConfig(group.defaultPaths().log(), LOG_BYTES, MIB)))
            .shipping(Optional.of(ShippingSettings.defaults(List.of("p0", "p1"))))
            .source(SourceIdentity.read(group.storage.disk.devices(), DEVICE))
            .build();
    for (String archive : archives) made.add(made.server(archive));
    made.add(group.storage);
    made.source.fill();
    for (String archive : archives) made.backUp(archive);
    made.writeAndCut();
    made.awaitDelivery(archives);
    group.killAll();
    return made;
  }

  /** Another group with the same disks. */
  FailingGroup copy() throws Exception {
    FailingGroup copy = new FailingGroup(clock);
    copy.record = record;
    copy.runs = runs;
    copy.source.model = source.model.clone();
    copy.source.history.putAll(source.history);
    Map<String, InMemoryGroup.Server> mine = servers();
    for (Map.Entry<String, InMemoryGroup.Server> server : copy.servers().entrySet()) {
      server.getValue().disk = mine.get(server.getKey()).disk.copy();
      server.getValue().start();
    }
    return copy;
  }

  Map<String, InMemoryGroup.Server> servers() {
    Map<String, InMemoryGroup.Server> servers = new TreeMap<>();
    for (InMemoryGroup.Server server : group.servers())
      if (server != group.otherStorage) servers.put(server.self.name(), server);
    return servers;
  }

  InMemoryGroup.Server server(String name) {
    return servers().get(name);
  }

  void add(InMemoryGroup.Server server) throws Exception {
    runOperation(server, InMemoryGroup.addWork(record));
  }

  void backUp(String archive) throws Exception {
    runOperation(group.storage, new Work.FullBackup(archive, server(archive).address, 0));
  }

  OperationReport runOperation(InMemoryGroup.Server server, Work work) throws Exception {
    String operation = "run%d/%s".formatted(runs, server.self.name());
    server.start(operation, runs++, work);
    OperationReport report = server.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return report;
  }

  /** Makes a cut that contains a write. */
  void writeAndCut() throws Exception {
    source.write(5);
    source.snapshot("run/change" + runs++);
  }

  /** Returns when a proxy has everything and the storage has released it. */
  void awaitSent() throws Exception {
    LoggedVolumeFixture.await(
        () -> source.shipping().sent().filter(cut -> cut.gid() >= source.newestGid()).isPresent());
  }

  void awaitDelivery(Collection<String> archives) throws Exception {
    for (String archive : archives)
      LoggedVolumeFixture.await(() ->
          info(server(archive))
              .flatMap(Reply.VolumeInfo::diffChainInfo)
              .flatMap(Reply.DiffChainInfo::latestGid)
              .filter(gid -> gid >= source.newestGid())
              .isPresent());
  }

  static Optional<Reply.VolumeInfo> info(InMemoryGroup.Server server) throws Exception {
    Reply reply = server.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).find("vol0");
  }

  /** Whether a proxy has diffs that an archive does not have yet. */
  boolean hasUndeliveredDiffs() throws Exception {
    for (InMemoryGroup.Server proxy : List.of(group.proxy, group.otherProxy))
      if (info(proxy)
          .flatMap(Reply.VolumeInfo::spool)
          .filter(spool -> spool.diffs() > 0)
          .isPresent()) return true;
    return false;
  }

  void lose(InMemoryGroup.Server server) throws Exception {
    if (server.service != null) server.kill();
    server.disk = new MemoryDisk();
    server.start();
  }

  /** The evidence that {@code doctor} would see some time later. */
  VolumeEvidence evidence() throws Exception {
    Map<String, Reply.Volumes> replies = new HashMap<>();
    for (InMemoryGroup.Server server : servers().values())
      if (server.service != null)
        replies.put(
            server.self.name(),
            (Reply.Volumes) server.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes()));
    return new VolumeEvidence(
            "c0", CopyCondition.HEALTHY, record, replies, Map.of(), clock.now().plus(LATER))
        .withFetchedDeviceInfo(this::ask);
  }

  private <T extends Reply> Optional<T> ask(String server, Command command, Class<T> expected) {
    try {
      return Optional.of(
          expected.cast(group.storage.service.handle(InMemoryGroup.WORKER, command)));
    } catch (Exception e) {
      throw new AssertionError("%s was asked %s".formatted(server, command), e);
    }
  }

  @Override
  public void close() {
    group.killAll();
  }
}

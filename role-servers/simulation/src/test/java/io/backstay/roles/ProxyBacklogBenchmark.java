package io.backstay.roles;

import io.backstay.chain.Snap;
import io.backstay.device.FileDirectory;
import io.backstay.fake.MemoryNetwork;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.OperationLedger;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.proxy.ProxyService;
import io.backstay.proxy.ProxyVolumeMetadata;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerContext;
import io.backstay.space.ReserveBackedDirectory;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict.Verdict;
import io.backstay.wire.Network;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToIntFunction;

/**
 * Runs the real proxy on a generated backlog in a real directory, and prints times and memory. The
 * two archives only check the bytes and remember which diffs they have. a0 already has all diffs
 * and acknowledges them, the proxy restarts, and then a1 returns and receives them.
 *
 * <p>Arguments: an empty directory, the number of volumes, and the number of diffs per volume.
 */
final class ProxyBacklogBenchmark {
  private static final LogSession SESSION =
      new LogSession(1, new SessionUuid(1, 2), Optional.of(0L), 0);
  private static final List<String> ARCHIVES = List.of("a0", "a1");
  private static final int WDIFF_BYTES = 4096;

  private final InMemoryGroup group = new InMemoryGroup();
  private final Map<String, BitSet> received = new ConcurrentHashMap<>();
  private final Path directory;
  private ProxyService proxy;
  private long stepNanos = System.nanoTime();

  private ProxyBacklogBenchmark(Path directory) {
    this.directory = directory;
  }

  public static void main(String[] args) throws Exception {
    new ProxyBacklogBenchmark(Path.of(args[0]))
        .run(Integer.parseInt(args[1]), Integer.parseInt(args[2]));
    System.exit(0);
  }

  private void run(int volumes, int diffs) throws Exception {
    for (int i = 0; i < volumes; i++) generate("vol" + i, diffs);
    report("generated");
    startProxy();
    require(count(Reply.SpoolInfo::diffs) == volumes * diffs, "the proxy finds all diffs");
    report("started");
    listen(group.archive);
    awaitNone(spool -> spool.deliveries().getFirst().diffs());
    report("a0 has acknowledged all");
    proxy.stop();
    startProxy();
    report("restarted");
    awaitNone(spool -> spool.deliveries().getFirst().oldest().isPresent() ? 1 : 0);
    require(count(Reply.SpoolInfo::diffs) == volumes * diffs, "all diffs stay for a1");
    report("a0 is ready for new diffs");
    listen(group.otherArchive);
    awaitNone(Reply.SpoolInfo::diffs);
    int all = received.values().stream().mapToInt(BitSet::cardinality).sum();
    require(all == ARCHIVES.size() * volumes * diffs, "both archives have all diffs");
    report("drained");
  }

  private void generate(String volume, int diffs) throws IOException {
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume(volume)
            .kind(VolumeKind.LOGGED)
            .sizeBytes(1L << 30)
            .device("/data")
            .storage("s0")
            .archives(ARCHIVES)
            .primary("a0")
            .log(
                Optional.of(
                    RecordFixtures.writeLogConfig(
                        "/log", 32 * InMemoryGroup.MIB, InMemoryGroup.MIB)))
            .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))))
            .build();
    ProxyVolumeMetadata known =
        new ProxyVolumeMetadata(
            volume,
            ProxyVolumeMetadata.State.STARTED,
            Optional.of(InMemoryGroup.signed(record)),
            Optional.of(record),
            OperationLedger.EMPTY);
    new VolumeMetadataStore<>(
            FileDirectory.openOrCreate(directory), ProxyVolumeMetadata.class, _ -> null)
        .update(volume, _ -> known);
    BitSet atA0 = new BitSet();
    atA0.set(1, diffs + 1);
    received.put(group.archive.address + volume, atA0);
    Path spool = Files.createDirectory(directory.resolve("volumes/" + volume + "/spool"));
    for (long gid = 1; gid <= diffs; gid++) {
      byte[] content = ByteBuffer.allocate(WDIFF_BYTES).putLong(gid).array();
      int checksum = Payload.checksumsOf(ByteBuffer.wrap(content))[0];
      DiffSidecar sidecar =
          new DiffSidecar(
              volume,
              SESSION,
              Snap.clean(gid - 1),
              Snap.clean(gid),
              cut(gid - 1),
              List.of(cut(gid)),
              false,
              record.sizeBytes(),
              1,
              ARCHIVES,
              WDIFF_BYTES,
              Bytes.of(new byte[0]),
              Bytes.of(
                  ByteBuffer.allocate(4).order(ByteOrder.LITTLE_ENDIAN).putInt(checksum).array()));
      Files.write(spool.resolve(sidecar.fileName()), sidecar.encodeFile());
      Files.write(spool.resolve(sidecar.toDiff(true).fileName()), content);
    }
  }

  private static Cut cut(long gid) {
    Instant time = Instant.parse("2026-01-01T00:00:00Z").plusSeconds(5 * gid);
    return RecordFixtures.cut(1, 10 * gid, gid, time, Optional.empty(), false, Optional.empty());
  }

  private void startProxy() throws IOException {
    InMemoryGroup.Server server = group.proxy;
    ServerConfig config =
        FakeServerContexts.config(server.self, server.host, server.address, List.of("/"));
    MemoryNetwork network = new MemoryNetwork(group.wire, server.self);
    proxy =
        new ProxyService(
            new ServerContext(
                config,
                "test",
                ReserveBackedDirectory.wrap(FileDirectory.openOrCreate(directory), 0),
                server.disk.devices(),
                Env.system(),
                (_, address) -> network.connect(address),
                new InMemoryServerRpc(server.self, group),
                FakeServerContexts.RECORDS,
                FakeServerContexts.GRANTS,
                FakeServerContexts.pathClaims(server.disk, config),
                new BufferPool(16, InMemoryGroup.MIB)));
    proxy.start();
  }

  private void listen(InMemoryGroup.Server archive) throws IOException {
    Network.Listener listener = new MemoryNetwork(group.wire, archive.self).listen(archive.address);
    Thread.startVirtualThread(() -> {
      try {
        while (true) {
          Channel channel = listener.accept();
          Thread.startVirtualThread(() -> receive(archive.address, channel));
        }
      } catch (IOException | InterruptedException e) {
        throw new IllegalStateException(e);
      }
    });
  }

  private void receive(String archive, Channel channel) {
    try (channel) {
      channel.receive();
      channel.send(Frame.of(new Message.WdiffsReady(Optional.empty())));
      while (channel.receive().message() instanceof Message.WdiffOffer(Bytes offered)) {
        DiffSidecar sidecar = DiffSidecar.decode("an offer", offered.toArray());
        int gid = (int) sidecar.endCut().gid();
        BitSet known = received.computeIfAbsent(archive + sidecar.volume(), _ -> new BitSet());
        if (!known.get(gid)) {
          channel.send(Frame.of(new Message.WdiffVerdict(1, gid, Verdict.ACCEPT, "")));
          try (Payload payload = channel.receive().payload()) {
            known.set(gid, payload.checksums()[0] == sidecar.blockChecksum(0));
          }
        }
        channel.send(Frame.of(new Message.WdiffVerdict(1, gid, Verdict.HAVE_IT, "")));
      }
    } catch (IOException | InterruptedException e) {
      // The proxy has stopped.
    }
  }

  private int count(ToIntFunction<Reply.SpoolInfo> what) throws Exception {
    Reply reply = proxy.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply)
        .volumes().stream().map(volume -> volume.spool().orElseThrow()).mapToInt(what).sum();
  }

  private void awaitNone(ToIntFunction<Reply.SpoolInfo> what) throws Exception {
    while (count(what) > 0) Env.system().sleep(Duration.ofMillis(100));
  }

  private static void require(boolean holds, String what) {
    if (!holds) throw new AssertionError("expected that " + what);
  }

  private void report(String step) {
    double seconds = (System.nanoTime() - stepNanos) / 1e9;
    System.gc();
    long used = Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    System.out.printf("%-28s %6.1f s, heap %5.1f MiB%n", step, seconds, used / 1048576.0);
    stepNanos = System.nanoTime();
  }
}

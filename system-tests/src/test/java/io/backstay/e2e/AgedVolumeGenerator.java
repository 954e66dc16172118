package io.backstay.e2e;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.AgedVolume;
import io.backstay.cli.LiveGroup;
import io.backstay.device.FileDirectory;
import io.backstay.device.IsalErasureCode;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.device.ProgramRunner;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.nbd.NbdClient;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ErasureCode;
import io.backstay.platform.PoolMounts;
import io.backstay.pool.Pool;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.stream.LongStream;

/** Ages volumes artificially, for {@link AgedGroupIT} and {@code backstay bench age}. */
public final class AgedVolumeGenerator {
  private static final String USAGE =
      """
      generate GROUP BYTES POINTS VOLUME...   gives volumes a history in a stopped group
      weeks GROUP BYTES POINTS VOLUME...      the same, after five weeks of daily points
      write GROUP BYTES FIRST LAST VOLUME     makes these rounds of writes, each with a snapshot
      compare FILE ROUND                      compares a restored point with the model
      """;

  private AgedVolumeGenerator() {}

  public static void main(String[] args) throws Exception {
    switch (args.length < 3 ? "" : args[0]) {
      case "generate", "weeks" -> {
        int days = args[0].equals("weeks") ? 35 : 0;
        AgedVolume aged =
            new AgedVolume(
                Integer.parseInt(args[3]), Long.parseLong(args[2]), Env.system().now(), days);
        for (String volume : List.of(args).subList(4, args.length))
          generate(Path.of(args[1]), volume, aged);
        System.out.println(aged.lastGid());
      }
      case "write" ->
          write(
              new LiveGroup(Path.of(args[1])),
              args[5],
              model(Long.parseLong(args[2])),
              LongStream.rangeClosed(Long.parseLong(args[3]), Long.parseLong(args[4])).toArray(),
              (round, gid) -> System.out.println(round + " " + gid));
      case "compare" -> compare(Path.of(args[1]), Long.parseLong(args[2]));
      default -> throw new IllegalArgumentException(USAGE);
    }
    System.exit(0);
  }

  /** The writes of each round depend only on the size. */
  private static AgedVolume model(long sizeBytes) {
    return new AgedVolume(100, sizeBytes, Instant.EPOCH);
  }

  static void generate(Path group, String volume, AgedVolume aged) throws Exception {
    Directory archive = FileDirectory.openOrCreate(group.resolve("servers/a0/archive"));
    ServerConfig config = ServerConfig.read(new LiveGroup(group).layout().serverConfigFile("a0"));
    if (config.pool().isEmpty()) writeHistory(archive, volume, aged);
    else
      try (Pool pool = openPool(config, archive)) {
        writeHistory(pool.awaitRootDirectory(), volume, aged);
      }
    // The storage gets the newest state. A hash backup then connects its log with the history.
    AgedVolume.State state = aged.contentAt(aged.lastGid());
    try (FileChannel out = FileChannel.open(data(group, volume), StandardOpenOption.WRITE)) {
      for (long at = 0; at < aged.sizeBytes(); at += 1 << 20)
        out.write(ByteBuffer.wrap(state.bytes(at, 1 << 20)), at);
    }
  }

  private static Pool openPool(ServerConfig config, Directory archive) throws Exception {
    Pool.Definition definition =
        Pool.Definition.of(config.pool().orElseThrow(), config.group(), config.name());
    PoolMounts mounts = new LinuxPoolMounts(new ProgramRunner("")).withFakeDisks();
    ErasureCode code = IsalErasureCode.load(definition.scheme());
    return Pool.start(definition, archive, mounts, code, Env.system(), () -> {});
  }

  private static void writeHistory(Directory root, String volume, AgedVolume aged)
      throws Exception {
    VolumeMetadataStore<ArchiveVolumeMetadata> store =
        new VolumeMetadataStore<>(root, ArchiveVolumeMetadata.class, ArchiveVolumeMetadata::empty);
    store.loadAll();
    aged.writeTo(store, volume, Env.system());
  }

  static Path data(Path group, String volume) {
    return group.resolve("servers/s0/storage/volumes/" + volume + "/data");
  }

  /**
   * Writes the blocks of some rounds over NBD, and asks the storage for a cut after each round.
   *
   * @param cuts receives each round with the gid of its cut
   */
  static void write(
      LiveGroup group, String volume, AgedVolume aged, long[] rounds, BiConsumer<Long, Long> cuts)
      throws Exception {
    String uri = group.runChecked("volume", "show", volume).at("/volume/nbdUri").asText();
    try (NbdClient client = NbdClient.connect(uri);
        GroupConnection connection = new GroupConnection(group.layout(), Env.system())) {
      ServerRpc servers = connection.serverRpc(GroupConfigFile.read(group.layout()));
      for (long round : rounds) {
        for (int block : aged.blocks(round))
          client.write(AgedVolume.content(round, block), (long) block * AgedVolume.BLOCK_BYTES);
        Reply reply = servers.call("s0", new Command.TakeSnapshot(volume, Optional.empty()));
        cuts.accept(round, ((Reply.SnapshotTaken) reply).cut().gid());
      }
    }
  }

  /**
   * @throws AssertionError if the file does not match the volume after this round, which is the gid
   *     of a generated point
   */
  static void compare(Path file, long round) throws IOException {
    long sizeBytes = Files.size(file);
    AgedVolume.State state = model(sizeBytes).contentAt(round);
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file), 1 << 20)) {
      for (int block = 0; block < sizeBytes / AgedVolume.BLOCK_BYTES; block++)
        if (!Arrays.equals(in.readNBytes(AgedVolume.BLOCK_BYTES), state.block(block)))
          throw new AssertionError(
              "block %d of %s is not that of round %d".formatted(block, file, round));
    }
  }
}

package io.backstay.sim;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.encryption.EncryptedDirectory;
import io.backstay.fake.MemoryDisk;
import io.backstay.metadata.MetadataFile;
import io.backstay.pki.ArchiveKey;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** A host: its disks, its clock and its servers. */
public final class SimulatedHost {
  public static final String STATE = "/state";

  /** Accesses the disk without faults, time or trace. */
  public interface DiskAccess<T> {
    T apply(MemoryDisk.Mount mount) throws IOException;
  }

  private final String name;
  private final MemoryDisk disk;
  private final ByteBuffer scratch = BufferPool.allocateAligned(ModelImage.RANGE_BYTES);
  private final List<SimulatedServer> servers = new ArrayList<>();
  private MemoryDisk.Mount omniscient;
  private Optional<SimulatedPool> pool = Optional.empty();
  private Optional<ArchiveKey> key = Optional.empty();
  private Optional<Directory> decrypted = Optional.empty();
  private boolean inspecting;
  private long clockAheadNanos;
  private int losses;
  private long fullUntilNanos = Long.MIN_VALUE;

  /**
   * @param hook called before each operation of a server
   */
  SimulatedHost(String name, int alignmentBytes, Consumer<String> hook) {
    this.name = name;
    this.disk = new MemoryDisk(alignmentBytes);
    this.omniscient = disk.mount("world on " + name);
    makeDirectories();
    disk.beforeEachOperation(operation -> {
      if (!inspecting) hook.accept(operation);
    });
  }

  static String volumePath(String volume) {
    return STATE + "/volumes/" + volume;
  }

  public String name() {
    return name;
  }

  public MemoryDisk disk() {
    return disk;
  }

  /** The disks of this host's archive, if it has a pool. */
  Optional<SimulatedPool> pool() {
    return pool;
  }

  /** The key of this host's archive, if it is encrypted. */
  Optional<ArchiveKey> key() {
    return key;
  }

  void encryptWith(ArchiveKey archiveKey) {
    key = Optional.of(archiveKey);
  }

  /** A volume's directory as its server sees it. Call within {@link #inspect}. */
  public Directory volumeDirectory(String volume) throws IOException {
    return state().child("volumes").child(volume);
  }

  private Directory state() {
    Directory stored = omniscient.directory(STATE);
    decrypted =
        decrypted.or(() -> key.map(found -> new EncryptedDirectory(stored, found, Env.system())));
    return decrypted.orElse(stored);
  }

  void add(SimulatedPool disks) {
    pool = Optional.of(disks);
  }

  void add(SimulatedServer server) {
    servers.add(server);
  }

  public List<SimulatedServer> servers() {
    return List.copyOf(servers);
  }

  public long clockAheadNanos() {
    return clockAheadNanos;
  }

  public void jumpClock(long nanos) {
    clockAheadNanos += nanos;
  }

  void onDiskFilled() {
    fullUntilNanos = Long.MAX_VALUE;
  }

  void onDiskRepaired(long nowNanos) {
    fullUntilNanos = Math.min(fullUntilNanos, nowNanos);
  }

  /** Whether a fault has limited the disk's capacity at or after this simulated time. */
  public boolean wasFullSince(long nanos) {
    return fullUntilNanos >= nanos;
  }

  /** Number of power losses on this host. */
  public int powerLosses() {
    return losses;
  }

  /** All servers die. Data that was not durable may be lost. */
  public void losePower(RandomGenerator random) {
    losses++;
    servers.forEach(SimulatedServer::kill);
    disk.powerLoss(random);
    decrypted = Optional.empty();
    pool.ifPresent(disks -> disks.losePower(random));
    omniscient = disk.mount("world on " + name);
  }

  /** All servers die, and their disk is empty afterwards. */
  public void loseDisk() {
    servers.forEach(SimulatedServer::kill);
    disk.wipe();
    decrypted = Optional.empty();
    omniscient = disk.mount("world on " + name);
    makeDirectories();
  }

  /** Creates the directories for users' paths. */
  private void makeDirectories() {
    for (String made : List.of("/dev", "/restore")) disk.mount("mkdir").directory(made);
  }

  public <T> T inspect(DiskAccess<T> action) throws IOException {
    inspecting = true;
    disk.faultsEnabled(false);
    try {
      return action.apply(omniscient);
    } finally {
      disk.faultsEnabled(true);
      inspecting = false;
    }
  }

  /** Names in a directory below the state directory; empty if the directory does not exist. */
  public List<String> list(String... path) throws IOException {
    return inspect(mount -> {
      Optional<Directory> directory = directory(path);
      return directory.isPresent() ? directory.get().list() : List.of();
    });
  }

  private Optional<Directory> directory(String... path) throws IOException {
    Directory at = state();
    for (String name : path) {
      if (!at.exists(name)) return Optional.empty();
      at = at.child(name);
    }
    return Optional.of(at);
  }

  /** A server's metadata file, if it exists. */
  public Optional<JsonNode> metadata(String file, String... path) throws IOException {
    return inspect(mount -> {
      Optional<Directory> directory = directory(path);
      return directory.isPresent()
          ? new MetadataFile<>(directory.get(), file, JsonNode.class).load()
          : Optional.empty();
    });
  }

  /** Disk space of all files. */
  public long usedBytes() throws IOException {
    long much = 1L << 50;
    disk.capacity(much);
    inspecting = true;
    try {
      return much - omniscient.directory("/").usableBytes();
    } finally {
      inspecting = false;
      disk.capacity(Long.MAX_VALUE);
    }
  }

  public boolean isDirectory(String path) {
    try {
      sizeBytes(path);
      return false;
    } catch (IOException e) {
      return true;
    }
  }

  /** Size of a file or device; 0 if it does not exist. */
  public long sizeBytes(String path) throws IOException {
    return inspect(mount -> mount.devices().examine(path).sizeBytes());
  }

  /** The data of a file or device, at most {@code lengthBytes}. */
  public byte[] read(String path, long offset, int lengthBytes) throws IOException {
    return inspect(mount -> {
      try (BlockDevice device = mount.devices().openReadOnly(path)) {
        int length = (int) Math.max(0, Math.min(lengthBytes, device.sizeBytes() - offset));
        int aligned = length + device.alignmentBytes() - 1 & -device.alignmentBytes();
        ByteBuffer buffer = scratch.clear().limit(aligned);
        if (offset + aligned > device.sizeBytes()) buffer.limit(length);
        device.read(offset, buffer);
        byte[] bytes = new byte[length];
        buffer.get(0, bytes);
        return bytes;
      }
    });
  }

  /** All bytes of a file. */
  public byte[] readAll(String path) throws IOException {
    byte[] all = new byte[(int) sizeBytes(path)];
    for (int at = 0; at < all.length; at += ModelImage.RANGE_BYTES) {
      byte[] range = read(path, at, ModelImage.RANGE_BYTES);
      System.arraycopy(range, 0, all, at, range.length);
    }
    return all;
  }

  void write(String path, long offset, byte[] bytes) throws IOException {
    inspect(mount -> {
      try (BlockDevice device = mount.devices().openWritable(path)) {
        device.write(offset, scratch.clear().put(bytes).flip());
        device.flush();
        return bytes;
      }
    });
  }

  /** Creates a file or block device filled with zeroes. */
  public void createZeroed(String path, boolean blockDevice, long sizeBytes) throws IOException {
    if (blockDevice) disk.addBlockDevice(path, sizeBytes);
    else
      inspect(mount -> {
        DeviceProvider devices = mount.devices();
        devices.create(path, sizeBytes).close();
        return devices;
      });
  }
}

package io.backstay.roles;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.CaptureStatus;
import io.backstay.model.VmDisk;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.Env;
import io.backstay.storage.VmHost;
import io.backstay.storage.continuous.ChangeCapture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/** A VM whose disk and definition are files on a storage server's in-memory disk. */
final class FakeVm implements VmHost, ChangeCapture {
  static final String UUID = "00000000-0000-0000-0000-000000000001";
  static final List<String> TARGETS = List.of(VmDisk.DEFINITION, "vda");
  static final int BYTES = 128 << 10;
  private static final int BLOCK_BYTES = 4096;

  private final MemoryDisk disk;
  private final Env env;

  /**
   * The number of writes up to each stamp, by target. As in QEMU, a probe drops all but its
   * baseline.
   */
  private final Map<String, Map<ChangeStamp, Integer>> tracked = new HashMap<>();

  private final Map<Instant, Integer> moments = new HashMap<>();
  private int writes;

  FakeVm(MemoryDisk disk, Env env) throws IOException {
    this.disk = disk;
    this.env = env;
    disk.directory("/vm:" + UUID).list();
    for (String target : TARGETS) {
      disk.devices().create(path(target), BYTES).close();
      tracked.put(target, new HashMap<>());
    }
  }

  static String path(String target) {
    return new VmDisk(UUID, target).pseudoPath();
  }

  /** The content of both volumes after this many writes. */
  static byte[] contentAfter(int writes) {
    ByteBuffer content = ByteBuffer.allocate(BYTES);
    for (int write = 1; write <= writes; write++)
      content.putInt(write * BLOCK_BYTES % BYTES, write);
    return content.array();
  }

  synchronized int write() {
    return ++writes;
  }

  /** Brings the files up to date for a backup, and tracks the changes from there. */
  synchronized int prepareBackup() throws IOException {
    for (String target : TARGETS) {
      try (BlockDevice device = disk.devices().openWritable(path(target))) {
        device.write(0, BufferPool.allocateAligned(BYTES).put(contentAfter(writes)).flip());
        device.flush();
      }
      tracked.get(target).put(disk.devices().changeStamp(path(target)), writes);
    }
    return writes;
  }

  synchronized Optional<Integer> writesAt(Instant time) {
    return Optional.ofNullable(moments.get(time));
  }

  @Override
  public ChangeCapture newCapture(String uuid) {
    return this;
  }

  @Override
  public synchronized Probe probe(Map<String, Baseline> baselines) {
    Map<String, Integer> since = new HashMap<>();
    baselines.forEach((target, baseline) -> {
      Map<ChangeStamp, Integer> stamps = tracked.get(target);
      stamps.keySet().removeIf(stamp -> isOfCycle(stamp) && !stamp.equals(baseline.stamp()));
      if (stamps.containsKey(baseline.stamp())) since.put(target, stamps.get(baseline.stamp()));
    });
    if (since.size() < TARGETS.size())
      return new Blocked(CaptureStatus.State.NEEDS_COMPARISON, "not tracked");
    if (Collections.min(since.values()) == writes) return new Unchanged(Set.copyOf(TARGETS));
    return new Changed(Set.copyOf(TARGETS), BLOCK_BYTES, consumer -> consumer.accept(cut(since)));
  }

  private static boolean isOfCycle(ChangeStamp stamp) {
    return stamp.evidence().startsWith("cycle");
  }

  private synchronized Moment cut(Map<String, Integer> since) {
    Instant time = env.now();
    ChangeStamp stamp = new ChangeStamp("cycle " + time);
    moments.put(time, writes);
    ByteBuffer now = ByteBuffer.wrap(contentAfter(writes));
    Map<String, DiskChanges> disks = new TreeMap<>();
    for (String target : TARGETS) {
      tracked.get(target).put(stamp, writes);
      ByteBuffer before = ByteBuffer.wrap(contentAfter(since.get(target)));
      disks.put(
          target,
          new DiskChanges(
              stamp,
              sink -> {
                for (int at = 0; at < BYTES; at += BLOCK_BYTES)
                  if (now.getInt(at) != before.getInt(at))
                    sink.write(at, now.slice(at, BLOCK_BYTES));
              }));
    }
    return new Moment(time, Duration.ZERO, disks);
  }

  @Override
  public void close() {}
}

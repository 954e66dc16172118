package io.backstay.archive.export;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/** One point of vol0 with gid 7, and its holds, which are files on a disk. */
final class FakePointProvider implements PointProvider {
  static final int SIZE_BYTES = 6 * PointReader.PAGE_BYTES;

  private final MemoryDisk disk;
  final MemoryPoint point = MemoryPoint.random(SIZE_BYTES, 1);
  volatile boolean damaged;
  volatile boolean releases = true;

  /** If set, the process dies when the point is opened. */
  volatile boolean deadly;

  FakePointProvider(MemoryDisk disk) {
    this.disk = disk;
  }

  private Directory directory() throws IOException {
    Directory directory = disk.directory("/state").child("holds");
    disk.directory("/state").sync();
    return directory;
  }

  @Override
  public void hold(String volume, long gid, String holder) throws BackstayException, IOException {
    require(volume, gid);
    directory()
        .writeAtomically(fileOf(holder), Long.toString(gid).getBytes(StandardCharsets.UTF_8));
  }

  @Override
  public void releaseHold(String volume, String holder) throws IOException {
    if (!releases) throw new IOException("a test's metadata cannot be written");
    Directory directory = directory();
    directory.delete(fileOf(holder));
    directory.sync();
  }

  @Override
  public List<HeldPoint> listHolds(String holderPrefix) {
    try {
      List<HeldPoint> held = new ArrayList<>();
      for (var hold : holds().entrySet())
        held.add(
            new HeldPoint(
                "vol0",
                Long.parseLong(hold.getValue()),
                hold.getKey().replace("hold-", holderPrefix),
                Instant.EPOCH));
      return held;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String fileOf(String holder) {
    return holder.replace("export/", "hold-");
  }

  /** The held gid by holder. */
  TreeMap<String, String> holds() throws IOException {
    TreeMap<String, String> holds = new TreeMap<>();
    for (String name : directory().list()) {
      if (name.endsWith(".tmp")) continue;
      holds.put(name, new String(directory().read(name), StandardCharsets.UTF_8));
    }
    return holds;
  }

  @Override
  public PointReader openHeldPoint(String volume, long gid) throws BackstayException, IOException {
    require(volume, gid);
    if (deadly) {
      disk.killProcess();
      throw new ProcessDiedError("no memory for a test's point");
    }
    if (damaged) throw new IOException("a test's image is damaged");
    return new MemoryPoint(point.bytes);
  }

  private static void require(String volume, long gid) throws BackstayException {
    if (!volume.equals("vol0") || gid != 7)
      throw ErrorCode.POINT_NOT_FOUND.exception("there is no such point");
  }
}

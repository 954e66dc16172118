package io.backstay.pool;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/**
 * Closes the write hole: a stripe that a crash must not destroy is changed in place only after its
 * new units are durable here. Each disk has a file {@code overwrites} of fixed size, with its own
 * units of the newest batch.
 *
 * <ol>
 *   <li>The batch is written to the journal and flushed.
 *   <li>It is written to the shards and flushed. Shards that missed it are durably marked stale.
 *   <li>The journal is cleared. If a crash undoes that, replaying the batch is harmless.
 * </ol>
 *
 * <pre>
 *   4 KiB header:  4 CRC32C of the rest of it | 8 number of the write | 8 file | 4 position, or -1
 *                  4 count | 8 from | 8 to | for each unit: 8 stripe, 4 CRC32C
 *   then the units. With a count of 0, the stripes from..to become holes.
 * </pre>
 */
final class OverwriteJournal {
  private static final String FILE = "overwrites";
  private static final int HEADER_BYTES = BufferPool.ALIGNMENT_BYTES;
  private static final int NO_POSITION = -1;

  /** Each batch costs two flushes, so it is larger than the batches of other writes. */
  private static final int BATCHES = 4;

  /** Makes the marks of stale shards durable. */
  interface StaleMarkCommitter {
    void commit() throws IOException;
  }

  /** What one disk's journal holds. */
  record Header(
      long number,
      long file,
      int position,
      long from,
      long to,
      List<Long> stripes,
      List<Integer> checksums) {
    ByteBuffer encode(ByteBuffer scratch) {
      ByteBuffer page = scratch.slice(0, HEADER_BYTES).putInt(0).putLong(number).putLong(file);
      page.putInt(position).putInt(stripes.size()).putLong(from).putLong(to);
      for (int i = 0; i < stripes.size(); i++)
        page.putLong(stripes.get(i)).putInt(checksums.get(i));
      StripeUnitBuffer.zero(page);
      return page.putInt(0, checksum(page)).clear();
    }

    static Optional<Header> decode(ByteBuffer page) {
      if (page.getInt(0) != checksum(page)) return Optional.empty();
      List<Long> stripes = new ArrayList<>();
      List<Integer> checksums = new ArrayList<>();
      for (page.position(44); stripes.size() < page.getInt(24); checksums.add(page.getInt()))
        stripes.add(page.getLong());
      return Optional.of(
          new Header(
              page.getLong(4),
              page.getLong(12),
              page.getInt(20),
              page.getLong(28),
              page.getLong(36),
              stripes,
              checksums));
    }

    private static int checksum(ByteBuffer page) {
      CRC32C crc = new CRC32C();
      crc.update(page.slice(Integer.BYTES, HEADER_BYTES - Integer.BYTES));
      return (int) crc.getValue();
    }
  }

  private final DiskSet disks;
  private final LongSupplier numbers;
  private final StripeBatch batch;
  private final CloseableLock lock = new CloseableLock();

  /**
   * @param numbers gives each write a higher number than all before it
   */
  OverwriteJournal(DiskSet disks, StripeBatchPool batches, LongSupplier numbers) {
    this.disks = disks;
    this.numbers = numbers;
    this.batch = batches.create(BATCHES * batches.slots());
  }

  /** The largest number of stripes in one {@link #overwrite}. */
  int maxStripesPerBatch() {
    return batch.stripes.length;
  }

  /** Gives a disk an empty journal, whose space is allocated. Call this in the disk's lane. */
  void createOnDisk(DiskHandle handle, ByteBuffer scratch) throws IOException {
    try (AppendFile file = handle.directory().openForAppend(FILE)) {
      long lacking =
          HEADER_BYTES + (long) maxStripesPerBatch() * StripeUnitBuffer.BYTES - file.sizeBytes();
      if (lacking > 0) file.allocate(lacking);
    }
    try (BlockDevice file = handle.directory().openDevice(FILE)) {
      clear(file, scratch);
      file.flush();
    }
    handle.directory().sync();
  }

  private static void clear(BlockDevice file, ByteBuffer scratch) throws IOException {
    StripeUnitBuffer.zero(scratch.slice(0, HEADER_BYTES));
    file.write(0, scratch.slice(0, HEADER_BYTES));
  }

  /** Replaces whole stripes, durably. After a crash, each of them is entirely old or new. */
  void overwrite(ShardSet shards, List<Map.Entry<Long, byte[]>> stripes, StaleMarkCommitter marks)
      throws IOException {
    try (var _ = lock.acquire()) {
      int count = stripes.size();
      batch.fill(stripes);
      long number = numbers.getAsLong();
      batch.encode(count, shards.file, number);
      List<Long> at = stripes.stream().map(Map.Entry::getKey).toList();
      append(
          shards,
          position -> {
            if (position == NO_POSITION)
              return new Header(number, shards.file, position, 0, 0, List.of(), List.of());
            int[] checksums = Arrays.copyOf(batch.units(position).checksums, count);
            return new Header(
                number, shards.file, position, 0, 0, at, IntStream.of(checksums).boxed().toList());
          });
      finish(shards, () -> shards.write(batch, count), marks);
    }
  }

  /** Turns stripes into holes, durably. */
  void zero(ShardSet shards, long from, long to, StaleMarkCommitter marks) throws IOException {
    try (var _ = lock.acquire()) {
      long number = numbers.getAsLong();
      append(
          shards,
          position -> new Header(number, shards.file, position, from, to, List.of(), List.of()));
      finish(shards, () -> shards.clear(from, to), marks);
    }
  }

  /** Every present disk gets a header, so that none keeps an older batch. */
  private void append(ShardSet shards, IntFunction<Header> headers) throws IOException {
    shards.requireEnoughShards(shards.presentMask());
    List<Integer> placement = shards.diskIds();
    DiskSet.IoBatch io = disks.newIoBatch();
    Map<Integer, DiskSet.IoCall> calls = new HashMap<>();
    for (PoolDisk disk : disks.present()) {
      Header header = headers.apply(placement.indexOf(disk.id));
      ByteBuffer units =
          batch.units(Math.max(0, header.position())).slice(0, header.stripes().size());
      DiskSet.IoCall call =
          io.write(disk, (handle, scratch) -> write(handle, scratch, header, units));
      if (header.position() != NO_POSITION) calls.put(header.position(), call);
    }
    int journaled = 0;
    try {
      io.await();
    } finally {
      for (Map.Entry<Integer, DiskSet.IoCall> call : calls.entrySet()) {
        if (call.getValue().isAbandoned()) batch.abandonBuffers(call.getKey());
        if (call.getValue().succeeded()) journaled |= 1 << call.getKey();
      }
    }
    shards.requireEnoughShards(journaled);
  }

  private static void write(DiskHandle handle, ByteBuffer scratch, Header header, ByteBuffer units)
      throws IOException {
    // Once a stripe is half overwritten, there is no way back. So a full disk must refuse now.
    // The stripes may be holes, and each may need a new page of tags.
    long needed = header.stripes().size() * (long) (StripeUnitBuffer.BYTES + HEADER_BYTES);
    Directory directory = handle.directory();
    long usable = directory.usableBytes();
    if (usable < needed && usable + (directory.usableMetadataBytes() - usable) / 4 < needed)
      throw new NoSpaceException("the disk %s is full".formatted(handle.executor().path()));
    try (BlockDevice file = directory.openDevice(FILE)) {
      file.write(0, header.encode(scratch));
      if (units.hasRemaining()) file.write(HEADER_BYTES, units);
      file.flush();
    }
  }

  private interface InPlaceWrite {
    ShardSet.WriteOutcome run() throws IOException;
  }

  /** If this fails, only the journal has the stripes. So the pool halts, and replays them later. */
  private void finish(ShardSet shards, InPlaceWrite change, StaleMarkCommitter marks)
      throws IOException {
    try {
      ShardSet.WriteOutcome outcome = change.run();
      shards.markStale(outcome.full());
      shards.requireEnoughShards(outcome.done());
      shards.flush();
      marks.commit();
    } catch (IOException | RuntimeException e) {
      disks.halt("an overwrite could not be completed: " + e.getMessage());
      throw e;
    }
    disks.writeAll((handle, scratch) -> {
      try (BlockDevice file = handle.directory().openDevice(FILE)) {
        clear(file, scratch);
      }
    });
  }

  /** The newest batch in the journals, with each disk's header. Earlier ones were completed. */
  Map<PoolDisk, Header> unfinishedBatch() throws IOException {
    Map<PoolDisk, Header> found =
        new ConcurrentSkipListMap<>(Comparator.comparing(disk -> disk.id));
    DiskSet.IoBatch io = disks.newIoBatch();
    for (PoolDisk disk : disks.present())
      io.read(
          disk,
          (handle, scratch) -> {
            if (!handle.directory().exists(FILE)) return;
            try (BlockDevice file = handle.directory().openDevice(FILE)) {
              if (file.sizeBytes() < HEADER_BYTES) return;
              file.read(0, scratch.slice(0, HEADER_BYTES));
            }
            Header.decode(scratch.slice(0, HEADER_BYTES))
                .ifPresent(header -> found.put(disk, header));
          });
    io.await();
    long newest = found.values().stream().mapToLong(Header::number).max().orElse(0);
    found.values().removeIf(header -> header.number() != newest);
    return new LinkedHashMap<>(found);
  }

  /**
   * Completes the {@link #unfinishedBatch} batch. If too few disks have one of its stripes, the
   * crash came before anything was changed in place, and that stripe stays as it was.
   */
  void replay(Map<PoolDisk, Header> headers, ShardSet shards, StaleMarkCommitter marks)
      throws IOException {
    Header any =
        Collections.max(headers.values(), Comparator.comparing(header -> header.stripes().size()));
    int count = any.stripes().size();
    if (any.from() < any.to()) finish(shards, () -> shards.clear(any.from(), any.to()), marks);
    if (count == 0) return;
    batch.begin(0);
    for (int slot = 0; slot < count; slot++) batch.stripes[slot] = any.stripes().get(slot);
    for (Map.Entry<PoolDisk, Header> entry : headers.entrySet())
      load(entry.getKey(), entry.getValue());
    int[] chosen = new int[count];
    Arrays.setAll(chosen, slot -> batch.choosePositions(slot, 0));
    if (IntStream.of(chosen).allMatch(units -> units == 0)) return;
    batch.decode(chosen, StripeBatch.maskOfFirst(disks.scheme().data()));
    batch.encode(count, shards.file, any.number());
    IntPredicate complete = slot -> slot < count && chosen[slot] != 0;
    finish(shards, () -> shards.write(batch, shards.shards(), shard -> complete), marks);
  }

  private void load(PoolDisk disk, Header header) throws IOException {
    if (header.position() == NO_POSITION) return;
    StripeUnitBuffer units = batch.units(header.position());
    int count = header.stripes().size();
    DiskSet.IoBatch io = disks.newIoBatch();
    DiskSet.IoCall call =
        io.read(
            disk,
            (handle, scratch) -> {
              try (BlockDevice file = handle.directory().openDevice(FILE)) {
                file.read(HEADER_BYTES, units.slice(0, count));
              }
            });
    io.await();
    if (call.isAbandoned()) batch.abandonBuffers(header.position());
    if (!call.succeeded()) return;
    batch.loaded |= 1 << header.position();
    for (int slot = 0; slot < count; slot++) {
      units.writeNumbers[slot] = header.number();
      units.checksums[slot] = header.checksums().get(slot);
      units.verify(slot, header.file(), header.position(), batch.stripes[slot]);
    }
  }
}

package io.backstay.cli.harness;

import io.backstay.cli.harness.ContinuousWriter.AcknowledgedWrite;
import io.backstay.nbd.NbdClient;
import io.backstay.platform.Env;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.random.RandomGenerator;

/**
 * An NBD client that writes to a volume continuously, as a database does, and knows what the volume
 * contained at each moment. If a storage server dies before acknowledging a write, the write is
 * resent. If several servers serve the volume, the client writes to all of them, like a software
 * RAID 1.
 */
public final class VolumeWriter implements AutoCloseable {
  private static final Duration WRITE_INTERVAL = Duration.ofMillis(10);
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);
  private static final Duration REQUEST_TIMEOUT = Duration.ofMinutes(5);
  private static final int SECTOR = 512;
  private static final int BLOCK = 4096;
  private static final int BLOCKS_MAX = 16;
  private static final int FLUSH_EACH = 16;
  private static final int COPY_BYTES = 1 << 20;

  private final int sectors;
  private final Env env;
  private final RandomGenerator random;
  private final Map<String, StorageConnection> storages = new ConcurrentSkipListMap<>();
  private final ContinuousWriter<WrittenExtent> continuousWriter;
  private volatile boolean flushesEachWrite;

  /**
   * @param sizeBytes size of the volume, which must be empty
   */
  public VolumeWriter(String volume, long sizeBytes, RandomGenerator random, Env env) {
    this.sectors = Math.toIntExact(sizeBytes / SECTOR);
    this.random = random;
    this.env = env;
    this.continuousWriter =
        new ContinuousWriter<>("writes to " + volume, env, WRITE_INTERVAL, this::writeRandom);
  }

  /**
   * What was written.
   *
   * @param seed seed of the content; 0 for zeroes
   */
  record WrittenExtent(int sector, int sectors, long seed) {
    boolean contains(int address) {
      return sector <= address && address < sector + sectors;
    }

    byte[] content() {
      byte[] content = new byte[sectors * SECTOR];
      for (int i = 0; i < sectors; i++)
        System.arraycopy(VolumeWriter.content(seed, sector + i), 0, content, i * SECTOR, SECTOR);
      return content;
    }
  }

  private static byte[] content(long seed, int sector) {
    byte[] content = new byte[SECTOR];
    if (seed != 0) new SplittableRandom(seed + sector).nextBytes(content);
    return content;
  }

  /** Looks up the volume's NBD URI on a storage server. It may change when the host restarts. */
  public interface UriResolver {
    String resolve() throws IOException;

    /** Called if the server refused the export name, as it does after an in-place restore. */
    default void onRefused() throws IOException, InterruptedException {}
  }

  private static final class StorageConnection {
    private final UriResolver uriResolver;
    private volatile Optional<NbdClient> connection = Optional.empty();

    StorageConnection(UriResolver uriResolver) {
      this.uriResolver = uriResolver;
    }

    NbdClient ensureConnected() throws IOException, InterruptedException {
      try {
        if (connection.isEmpty())
          connection = Optional.of(NbdClient.connect(uriResolver.resolve()));
      } catch (EOFException e) {
        uriResolver.onRefused();
        throw e;
      }
      return connection.get();
    }

    /** Also aborts a request in progress. */
    void disconnect() {
      try {
        if (connection.isPresent()) connection.get().close();
      } catch (IOException e) {
        // The connection is already broken.
      }
      connection = Optional.empty();
    }
  }

  /**
   * Counts a write as acknowledged only once it has been flushed on the same connection. Needed if
   * the server's host can lose power, because unflushed writes survive only a process crash.
   */
  public void flushEachWrite() {
    flushesEachWrite = true;
  }

  public ContinuousWriter<?> continuousWriter() {
    return continuousWriter;
  }

  /**
   * Starts writing to this storage server. The first server to join already has the volume's
   * content; later ones receive a copy when they join.
   */
  public void addStorage(String storage, UriResolver uriResolver)
      throws IOException, InterruptedException {
    boolean wasWriting = continuousWriter.isWriting();
    continuousWriter.pause();
    boolean isFirst = storages.isEmpty() && continuousWriter.count() == 0;
    storages.put(storage, new StorageConnection(uriResolver));
    if (!isFirst) copyTo(storage);
    if (wasWriting) continuousWriter.start();
  }

  private void copyTo(String storage) throws IOException, InterruptedException {
    long[] seeds = seeds(continuousWriter.writes());
    byte[] bytes = new byte[COPY_BYTES];
    for (int sector = 0; sector < sectors; ) {
      long offset = (long) sector * SECTOR;
      int filled = 0;
      for (; filled < COPY_BYTES && sector < sectors; filled += SECTOR, sector++)
        System.arraycopy(content(seeds[sector], sector), 0, bytes, filled, SECTOR);
      byte[] piece = Arrays.copyOf(bytes, filled);
      send(storage, to -> to.write(piece, offset));
    }
  }

  /** Stops using this storage server, without waiting for a write in progress. */
  public void removeStorage(String storage) {
    StorageConnection removed = storages.remove(storage);
    if (removed != null) removed.disconnect();
  }

  public Set<String> storages() {
    return storages.keySet();
  }

  private interface NbdAction {
    void sendTo(NbdClient client) throws IOException;
  }

  private void send(String storage, NbdAction nbdAction) throws IOException, InterruptedException {
    long until = env.nanoTime() + REQUEST_TIMEOUT.toNanos();
    while (true) {
      StorageConnection to = storages.get(storage);
      if (to == null) return;
      try {
        nbdAction.sendTo(to.ensureConnected());
        return;
      } catch (IOException e) {
        to.disconnect();
        if (env.nanoTime() > until) throw e;
        env.sleep(RETRY_DELAY);
      }
    }
  }

  private WrittenExtent writeRandom(int number) throws IOException, InterruptedException {
    int kind = random.nextInt(8);
    int unit = kind == 0 ? 1 : BLOCK / SECTOR;
    int length = unit * random.nextInt(1, kind == 1 ? 4 * BLOCKS_MAX : BLOCKS_MAX + 1);
    int sector = unit * random.nextInt((sectors - length) / unit + 1);
    WrittenExtent writtenExtent =
        new WrittenExtent(sector, length, kind == 1 ? 0 : random.nextLong(1, Long.MAX_VALUE));
    write(writtenExtent);
    if (!flushesEachWrite && number % FLUSH_EACH == 0)
      for (String storage : storages.keySet()) send(storage, NbdClient::flush);
    return writtenExtent;
  }

  /** Writes new random bytes at this offset. The client must be paused. */
  public void write(long offset, int bytes) throws IOException, InterruptedException {
    continuousWriter.write(_ -> {
      WrittenExtent writtenExtent =
          new WrittenExtent(
              Math.toIntExact(offset / SECTOR), bytes / SECTOR, random.nextLong(1, Long.MAX_VALUE));
      write(writtenExtent);
      return writtenExtent;
    });
  }

  private void write(WrittenExtent writtenExtent) throws IOException, InterruptedException {
    byte[] content = writtenExtent.content();
    long offset = (long) writtenExtent.sector * SECTOR;
    for (String storage : storages.keySet())
      send(
          storage,
          to -> {
            if (writtenExtent.seed == 0) to.trim(offset, content.length);
            else to.write(content, offset);
            if (flushesEachWrite) to.flush();
          });
  }

  /** The seed of each sector's content once these writes have been applied. */
  private long[] seeds(List<AcknowledgedWrite<WrittenExtent>> writes) {
    long[] seeds = new long[sectors];
    for (AcknowledgedWrite<WrittenExtent> write : writes) {
      WrittenExtent writtenExtent = write.content();
      Arrays.fill(
          seeds,
          writtenExtent.sector,
          writtenExtent.sector + writtenExtent.sectors,
          writtenExtent.seed);
    }
    return seeds;
  }

  /**
   * Compares an image with the volume at a given moment. The image must contain all writes
   * acknowledged before that moment and none sent after it. It may contain the write that was in
   * flight.
   *
   * @return the first difference; empty if there is none
   */
  public Optional<String> findDifference(Instant moment, InputStream image) throws IOException {
    List<AcknowledgedWrite<WrittenExtent>> writes = continuousWriter.writes();
    int answered = continuousWriter.countAcknowledgedBefore(moment);
    boolean maybeOneMore = continuousWriter.countSentUntil(moment) > answered;
    WrittenExtent open = maybeOneMore ? writes.get(answered).content() : new WrittenExtent(0, 0, 0);
    long[] seeds = seeds(writes.subList(0, answered));
    boolean isWithout = true;
    boolean isWith = maybeOneMore;
    for (int sector = 0; sector < sectors; sector++) {
      byte[] found = image.readNBytes(SECTOR);
      boolean isAsBefore = Arrays.equals(found, content(seeds[sector], sector));
      isWithout &= isAsBefore;
      isWith &=
          open.contains(sector) ? Arrays.equals(found, content(open.seed, sector)) : isAsBefore;
      if (!isWithout && !isWith)
        return Optional.of(
            "%d of %d writes were acknowledged before %s; the sector at byte %d does not match"
                .formatted(answered, writes.size(), moment, (long) sector * SECTOR));
    }
    return image.read() < 0 ? Optional.empty() : Optional.of("the image is larger than the volume");
  }

  /** Compares an image with the volume's current content. */
  public Optional<String> findDifference(InputStream image) throws IOException {
    return findDifference(Instant.MAX, image);
  }

  @Override
  public void close() {
    continuousWriter.close();
    storages.keySet().forEach(this::removeStorage);
  }
}

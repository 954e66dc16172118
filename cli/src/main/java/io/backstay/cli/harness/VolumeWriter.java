package io.backstay.cli.harness;

import io.backstay.cli.harness.SteadyClient.Write;
import io.backstay.nbd.NbdClient;
import io.backstay.seam.Time;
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
  private static final Duration REST = Duration.ofMillis(10);
  private static final Duration AGAIN_AFTER = Duration.ofMillis(100);
  private static final Duration ANSWERED_WITHIN = Duration.ofMinutes(5);
  private static final int SECTOR = 512;
  private static final int BLOCK = 4096;
  private static final int BLOCKS_MAX = 16;
  private static final int FLUSH_EACH = 16;
  private static final int COPY_BYTES = 1 << 20;

  private final int sectors;
  private final Time time;
  private final RandomGenerator random;
  private final Map<String, Storage> storages = new ConcurrentSkipListMap<>();
  private final SteadyClient<Blocks> client;

  /**
   * @param sizeBytes size of the volume, which must be empty
   */
  public VolumeWriter(String volume, long sizeBytes, RandomGenerator random, Time time) {
    this.sectors = Math.toIntExact(sizeBytes / SECTOR);
    this.random = random;
    this.time = time;
    this.client = new SteadyClient<>("writes to " + volume, time, REST, this::writeSomething);
  }

  /**
   * What was written.
   *
   * @param seed seed of the content; 0 for zeroes
   */
  record Blocks(int sector, int sectors, long seed) {
    boolean has(int one) {
      return sector <= one && one < sector + sectors;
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
  public interface Address {
    String find() throws IOException;

    /** Called if the server refused the export name, as it does after an in-place restore. */
    default void refused() throws IOException, InterruptedException {}
  }

  private static final class Storage {
    private final Address address;
    private volatile Optional<NbdClient> connection = Optional.empty();

    Storage(Address address) {
      this.address = address;
    }

    NbdClient connected() throws IOException, InterruptedException {
      try {
        if (connection.isEmpty()) connection = Optional.of(NbdClient.connect(address.find()));
      } catch (EOFException e) {
        address.refused();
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

  public SteadyClient<?> client() {
    return client;
  }

  /**
   * Starts writing to this storage server. The first server to join already has the volume's
   * content; later ones receive a copy when they join.
   */
  public void join(String storage, Address address) throws IOException, InterruptedException {
    boolean wasWriting = client.isWriting();
    client.pause();
    boolean isFirst = storages.isEmpty() && client.count() == 0;
    storages.put(storage, new Storage(address));
    if (!isFirst) copyTo(storage);
    if (wasWriting) client.start();
  }

  private void copyTo(String storage) throws IOException, InterruptedException {
    long[] seeds = seeds(client.writes());
    byte[] bytes = new byte[COPY_BYTES];
    for (int sector = 0; sector < sectors; ) {
      long offset = (long) sector * SECTOR;
      int filled = 0;
      for (; filled < COPY_BYTES && sector < sectors; filled += SECTOR, sector++)
        System.arraycopy(content(seeds[sector], sector), 0, bytes, filled, SECTOR);
      byte[] piece = Arrays.copyOf(bytes, filled);
      ask(storage, to -> to.write(piece, offset));
    }
  }

  /** Stops using this storage server, without waiting for a write in progress. */
  public void leave(String storage) {
    Storage removed = storages.remove(storage);
    if (removed != null) removed.disconnect();
  }

  public Set<String> storages() {
    return storages.keySet();
  }

  private interface Request {
    void to(NbdClient client) throws IOException;
  }

  private void ask(String storage, Request request) throws IOException, InterruptedException {
    long until = time.nanos() + ANSWERED_WITHIN.toNanos();
    while (true) {
      Storage to = storages.get(storage);
      if (to == null) return;
      try {
        request.to(to.connected());
        return;
      } catch (IOException e) {
        to.disconnect();
        if (time.nanos() > until) throw e;
        time.sleep(AGAIN_AFTER);
      }
    }
  }

  private Blocks writeSomething(int number) throws IOException, InterruptedException {
    int kind = random.nextInt(8);
    int unit = kind == 0 ? 1 : BLOCK / SECTOR;
    int length = unit * random.nextInt(1, kind == 1 ? 4 * BLOCKS_MAX : BLOCKS_MAX + 1);
    int sector = unit * random.nextInt((sectors - length) / unit + 1);
    Blocks blocks = new Blocks(sector, length, kind == 1 ? 0 : random.nextLong(1, Long.MAX_VALUE));
    write(blocks);
    if (number % FLUSH_EACH == 0)
      for (String storage : storages.keySet()) ask(storage, NbdClient::flush);
    return blocks;
  }

  /** Writes new random bytes at this offset. The client must be paused. */
  public void write(long offset, int bytes) throws IOException, InterruptedException {
    client.write(_ -> {
      Blocks blocks =
          new Blocks(
              Math.toIntExact(offset / SECTOR), bytes / SECTOR, random.nextLong(1, Long.MAX_VALUE));
      write(blocks);
      return blocks;
    });
  }

  private void write(Blocks blocks) throws IOException, InterruptedException {
    byte[] content = blocks.content();
    long offset = (long) blocks.sector * SECTOR;
    for (String storage : storages.keySet())
      ask(
          storage,
          to -> {
            if (blocks.seed == 0) to.trim(offset, content.length);
            else to.write(content, offset);
          });
  }

  /** The seed of each sector's content once these writes have been applied. */
  private long[] seeds(List<Write<Blocks>> writes) {
    long[] seeds = new long[sectors];
    for (Write<Blocks> write : writes) {
      Blocks blocks = write.what();
      Arrays.fill(seeds, blocks.sector, blocks.sector + blocks.sectors, blocks.seed);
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
  public Optional<String> difference(Instant moment, InputStream image) throws IOException {
    List<Write<Blocks>> writes = client.writes();
    int answered = client.answeredBefore(moment);
    boolean maybeOneMore = client.sentUntil(moment) > answered;
    Blocks open = maybeOneMore ? writes.get(answered).what() : new Blocks(0, 0, 0);
    long[] seeds = seeds(writes.subList(0, answered));
    boolean isWithout = true;
    boolean isWith = maybeOneMore;
    for (int sector = 0; sector < sectors; sector++) {
      byte[] found = image.readNBytes(SECTOR);
      boolean isAsBefore = Arrays.equals(found, content(seeds[sector], sector));
      isWithout &= isAsBefore;
      isWith &= open.has(sector) ? Arrays.equals(found, content(open.seed, sector)) : isAsBefore;
      if (!isWithout && !isWith)
        return Optional.of(
            "%d of %d writes were acknowledged before %s; the sector at byte %d does not match"
                .formatted(answered, writes.size(), moment, (long) sector * SECTOR));
    }
    return image.read() < 0 ? Optional.empty() : Optional.of("the image is larger than the volume");
  }

  /** Compares an image with the volume's current content. */
  public Optional<String> difference(InputStream image) throws IOException {
    return difference(Instant.MAX, image);
  }

  @Override
  public void close() {
    client.close();
    storages.keySet().forEach(this::leave);
  }
}

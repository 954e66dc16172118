package io.backstay.archive.bucket;

import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.seam.Time;
import io.backstay.wire.BucketFacts;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.YearMonth;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/** Counts the requests and downloads that a store may charge for (rule Q11). */
final class MeteredStore implements ObjectStore {
  private final ObjectStore store;
  private final Meter meter;

  /** The usage of the current month. Thread-safe. */
  static final class Meter {
    private final Time time;
    private BucketFacts.Usage usage;

    Meter(Optional<BucketFacts.Usage> earlier, Time time) {
      this.time = time;
      this.usage = earlier.orElse(new BucketFacts.Usage("", 0, 0, 0));
    }

    synchronized BucketFacts.Usage usage() {
      String month = YearMonth.from(time.now().atOffset(ZoneOffset.UTC)).toString();
      return usage.month().equals(month) ? usage : new BucketFacts.Usage(month, 0, 0, 0);
    }

    private synchronized void add(long writes, long reads, long bytes) {
      BucketFacts.Usage now = usage();
      usage =
          new BucketFacts.Usage(
              now.month(),
              now.writes() + writes,
              now.reads() + reads,
              now.downloadedBytes() + bytes);
    }
  }

  MeteredStore(ObjectStore store, Meter meter) {
    this.store = store;
    this.meter = meter;
  }

  @Override
  public ObjectRef put(String name, ByteBuffer content, Optional<Instant> lockedUntil)
      throws IOException {
    meter.add(1, 0, 0);
    return store.put(name, content, lockedUntil);
  }

  @Override
  public void get(ObjectRef object, ByteBuffer into) throws IOException {
    meter.add(0, 1, 0);
    store.get(object, into);
    meter.add(0, 0, object.bytes());
  }

  @Override
  public ObjectRef locate(ObjectRef object) throws IOException {
    meter.add(0, 1, 0);
    return store.locate(object);
  }

  @Override
  public void list(String prefix, Visitor visitor) throws IOException {
    meter.add(1, 0, 0);
    AtomicLong entries = new AtomicLong();
    store.list(
        prefix,
        entry -> {
          if (entries.incrementAndGet() % PAGE_ENTRIES == 0) meter.add(1, 0, 0);
          visitor.visit(entry);
        });
  }

  @Override
  public boolean delete(ObjectRef object) throws IOException {
    meter.add(0, 1, 0);
    return store.delete(object);
  }

  @Override
  public void lock(ObjectRef object, Instant until) throws IOException {
    meter.add(1, 0, 0);
    store.lock(object, until);
  }

  @Override
  public Optional<Instant> clock() throws IOException {
    meter.add(0, 1, 0);
    return store.clock();
  }

  @Override
  public Optional<List<String>> harmfulRules() throws IOException {
    meter.add(0, 1, 0);
    return store.harmfulRules();
  }

  @Override
  public void close() {
    store.close();
  }
}

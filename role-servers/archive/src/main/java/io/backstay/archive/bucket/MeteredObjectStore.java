package io.backstay.archive.bucket;

import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.platform.Env;
import io.backstay.wire.BucketInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.YearMonth;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/** Counts the requests and downloads that a store may charge for. */
final class MeteredObjectStore implements ObjectStore {
  private final ObjectStore store;
  private final UsageMeter meter;

  /** The usage of the current month. Thread-safe. */
  static final class UsageMeter {
    private final Env env;
    private BucketInfo.BillableUsage usage;

    UsageMeter(Optional<BucketInfo.BillableUsage> earlier, Env env) {
      this.env = env;
      this.usage = earlier.orElse(new BucketInfo.BillableUsage("", 0, 0, 0));
    }

    synchronized BucketInfo.BillableUsage usage() {
      String month = YearMonth.from(env.now().atOffset(ZoneOffset.UTC)).toString();
      return usage.month().equals(month) ? usage : new BucketInfo.BillableUsage(month, 0, 0, 0);
    }

    private synchronized void add(long writes, long reads, long bytes) {
      BucketInfo.BillableUsage now = usage();
      usage =
          new BucketInfo.BillableUsage(
              now.month(),
              now.writes() + writes,
              now.reads() + reads,
              now.downloadedBytes() + bytes);
    }
  }

  MeteredObjectStore(ObjectStore store, UsageMeter meter) {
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
  public ObjectRef requireExists(ObjectRef object) throws IOException {
    meter.add(0, 1, 0);
    return store.requireExists(object);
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
  public void lockVersionUntil(ObjectRef object, Instant until) throws IOException {
    meter.add(1, 0, 0);
    store.lockVersionUntil(object, until);
  }

  @Override
  public Optional<Instant> fetchServerTime() throws IOException {
    meter.add(0, 1, 0);
    return store.fetchServerTime();
  }

  @Override
  public Optional<List<String>> findHarmfulLifecycleRules() throws IOException {
    meter.add(0, 1, 0);
    return store.findHarmfulLifecycleRules();
  }

  @Override
  public void close() {
    store.close();
  }
}

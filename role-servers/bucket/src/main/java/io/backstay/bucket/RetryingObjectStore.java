package io.backstay.bucket;

import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Repeats downloads and listings for about 90 seconds while the store throttles or is unreachable.
 * It is for commands that have no workflow to retry them. A store that has never answered is not
 * waited for, because its address is probably wrong. A repeated listing visits its first entries
 * again.
 */
public final class RetryingObjectStore implements ObjectStore {
  private static final int TRIES_MAX = 8;
  private static final Duration RETRY_MIN = Duration.ofSeconds(1);
  private static final Duration RETRY_MAX = Duration.ofSeconds(30);

  private interface ReadAction {
    void read() throws IOException;
  }

  private final ObjectStore store;
  private final Env env;
  private volatile boolean hasResponded;

  public RetryingObjectStore(ObjectStore store, Env env) {
    this.store = store;
    this.env = env;
  }

  @Override
  public void get(ObjectRef object, ByteBuffer into) throws IOException {
    int start = into.position();
    retry(() -> store.get(object, into.position(start)));
  }

  @Override
  public void list(String prefix, Visitor visitor) throws IOException {
    retry(() -> store.list(prefix, visitor));
  }

  private void retry(ReadAction read) throws IOException {
    Duration delay = RETRY_MIN;
    for (int tries = 1; ; tries++) {
      try {
        read.read();
        hasResponded = true;
        return;
      } catch (BucketException e) {
        boolean exists = hasResponded || e.error().code() == ErrorCode.BUSY;
        if (!e.isTemporary() || !exists || tries == TRIES_MAX) throw e;
      }
      try {
        env.sleep(delay);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException("interrupted while waiting for the store");
      }
      delay = ExponentialBackoff.nextDelay(delay, RETRY_MAX);
    }
  }

  @Override
  public ObjectRef put(String name, ByteBuffer content, Optional<Instant> lockedUntil)
      throws IOException {
    return store.put(name, content, lockedUntil);
  }

  @Override
  public ObjectRef requireExists(ObjectRef object) throws IOException {
    return store.requireExists(object);
  }

  @Override
  public boolean delete(ObjectRef object) throws IOException {
    return store.delete(object);
  }

  @Override
  public void lockVersionUntil(ObjectRef object, Instant until) throws IOException {
    store.lockVersionUntil(object, until);
  }

  @Override
  public Optional<Instant> fetchServerTime() throws IOException {
    return store.fetchServerTime();
  }

  @Override
  public Optional<List<String>> findHarmfulLifecycleRules() throws IOException {
    return store.findHarmfulLifecycleRules();
  }

  @Override
  public void close() {
    store.close();
  }
}

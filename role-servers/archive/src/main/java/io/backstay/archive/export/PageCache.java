package io.backstay.archive.export;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.nbd.Export.ReplyCallback;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Cache of recently read pages, shared by all exports of a process. A file system or database makes
 * many small reads within a few pages, but the archive reads and verifies whole pages.
 *
 * <p><b>Hits and misses.</b> Cached pages are copied on the event loop. Other pages are read by the
 * point's own threads ("crew"), and one read serves all requests that are waiting for the page.
 *
 * <p><b>Read-ahead.</b> A read counts as sequential if the previous page is cached, or if the page
 * itself was read ahead. The next {@link #READ_AHEAD} pages are then read, unless other requests
 * are waiting for the crew.
 *
 * <p><b>Memory.</b> All frames are allocated before the first read, so that memory cannot run out
 * later. If all are in use, the least recently used page is evicted. A frame is taken only when a
 * thread is about to fill it, so the cache just needs more frames than threads.
 */
final class PageCache {
  private static final Logger LOG = LoggerFactory.getLogger(PageCache.class);
  private static final int PAGE_BYTES = PointReader.PAGE_BYTES;

  /** Number of pages to read ahead (1 MiB). */
  static final int READ_AHEAD = 16;

  private record PageKey(CachedPointReader point, long number) {
    PageKey plus(long pages) {
      return new PageKey(point, number + pages);
    }
  }

  /** Where to copy a page's data once the page has been read. */
  private record Waiter(int from, ByteBuffer into, ReplyCallback callback) {}

  /** A page that is being read, on demand or as read-ahead. */
  private record PendingPage(List<Waiter> waiters) {
    boolean isReadAhead() {
      return waiters.isEmpty();
    }
  }

  private static final class Page {
    final ByteBuffer bytes;
    boolean ahead;

    Page(ByteBuffer bytes, boolean ahead) {
      this.bytes = bytes;
      this.ahead = ahead;
    }
  }

  private final int frames;
  private final CloseableLock lock = new CloseableLock();
  private final Map<PageKey, PendingPage> loading = new HashMap<>();

  /** The most recently used page is at the end. */
  private final Map<PageKey, Page> pages = new LinkedHashMap<>(64, 0.75f, true);

  private final ArrayDeque<ByteBuffer> idleFrames = new ArrayDeque<>();
  private boolean reserved;

  PageCache(int frames) {
    this.frames = frames;
  }

  /** Allocates the memory unless it is already allocated. */
  void allocate() {
    try (var _ = lock.acquire()) {
      if (reserved) return;
      ByteBuffer all = BufferPool.allocateAligned(frames * PAGE_BYTES);
      for (int i = 0; i < frames; i++) idleFrames.push(all.slice(i * PAGE_BYTES, PAGE_BYTES));
      reserved = true;
    }
  }

  /** See {@link Export#read}. */
  int read(CachedPointReader point, long offset, ByteBuffer into, ReplyCallback callback) {
    SplitRequestCollector gather = new SplitRequestCollector(callback);
    long end = offset + into.remaining();
    try (var _ = lock.acquire()) {
      for (long at = offset; at < end; ) {
        int from = (int) (at % PAGE_BYTES);
        int length = (int) Math.min(PAGE_BYTES - from, end - at);
        ByteBuffer piece = into.slice(into.position() + (int) (at - offset), length);
        request(new PageKey(point, at / PAGE_BYTES), from, piece, gather);
        at += length;
      }
    }
    return gather.result();
  }

  private void request(PageKey key, int from, ByteBuffer into, SplitRequestCollector gather) {
    Page page = pages.get(key);
    if (page != null) {
      into.put(0, page.bytes, from, into.remaining());
      if (page.ahead) readAhead(key);
      page.ahead = false;
      return;
    }
    PendingPage found = loading.get(key);
    boolean isSequential = found == null ? isCached(key.plus(-1)) : found.isReadAhead();
    if (found == null) found = fetch(key);
    found.waiters.add(new Waiter(from, into, gather.addPart()));
    if (isSequential) readAhead(key);
  }

  private boolean isCached(PageKey key) {
    return pages.containsKey(key) || loading.containsKey(key);
  }

  private PendingPage fetch(PageKey key) {
    PendingPage fetched = new PendingPage(new ArrayList<>(2));
    loading.put(key, fetched);
    key.point.executor().submit(() -> fill(key, fetched));
    return fetched;
  }

  private void readAhead(PageKey key) {
    if (key.point.executor().isBusy()) return;
    for (int i = 1; i <= READ_AHEAD; i++) {
      PageKey next = key.plus(i);
      if (next.number * PAGE_BYTES >= key.point.sizeBytes()) return;
      if (!isCached(next)) fetch(next);
    }
  }

  /** Runs on one of the point's reader threads. */
  private void fill(PageKey key, PendingPage fetched) {
    ByteBuffer frame = frame();
    int error = read(key, frame);
    List<Waiter> waiters;
    try (var _ = lock.acquire()) {
      loading.remove(key);
      waiters = fetched.waiters;
      if (error == Export.DONE) {
        for (Waiter waiter : waiters)
          waiter.into.put(0, frame, waiter.from, waiter.into.remaining());
        pages.put(key, new Page(frame, fetched.isReadAhead()));
      } else {
        idleFrames.push(frame);
      }
    }
    for (Waiter waiter : waiters) waiter.callback.complete(error);
  }

  private static int read(PageKey key, ByteBuffer frame) {
    long offset = key.number * PAGE_BYTES;
    frame.clear().limit((int) Math.min(PAGE_BYTES, key.point.sizeBytes() - offset));
    try {
      key.point.reader().read(offset, frame);
      return Export.DONE;
    } catch (IOException e) {
      LOG.error(
          "export {}: a read at offset {} failed: {}", key.point.name(), offset, e.toString());
      return Errno.EIO;
    } catch (RuntimeException e) {
      LOG.error("export {}: a read at offset {} failed", key.point.name(), offset, e);
      return Errno.EIO;
    }
  }

  private ByteBuffer frame() {
    try (var _ = lock.acquire()) {
      if (!idleFrames.isEmpty()) return idleFrames.pop();
      Iterator<Page> oldest = pages.values().iterator();
      ByteBuffer frame = oldest.next().bytes;
      oldest.remove();
      return frame;
    }
  }

  /** Evicts the pages of a point that is no longer read. */
  void invalidate(CachedPointReader point) {
    try (var _ = lock.acquire()) {
      pages
          .entrySet()
          .removeIf(entry -> {
            if (entry.getKey().point != point) return false;
            idleFrames.push(entry.getValue().bytes);
            return true;
          });
    }
  }
}

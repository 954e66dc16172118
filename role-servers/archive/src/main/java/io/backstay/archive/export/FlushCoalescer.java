package io.backstay.archive.export;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.nbd.Export.ReplyCallback;
import io.backstay.platform.CloseableLock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs one flush at a time. Each flush serves all requests that arrived before it started. */
final class FlushCoalescer {
  private static final Logger LOG = LoggerFactory.getLogger(FlushCoalescer.class);

  private final String export;
  private final CopyOnWriteLayer layer;
  private final ExportExecutor flusher;
  private final CloseableLock lock = new CloseableLock();
  private List<ReplyCallback> waiting = new ArrayList<>();

  /**
   * @param flusher must have exactly one thread
   */
  FlushCoalescer(String export, CopyOnWriteLayer layer, ExportExecutor flusher) {
    this.export = export;
    this.layer = layer;
    this.flusher = flusher;
  }

  /** Adds a flush request, which completes when all earlier writes are durable. */
  void submit(ReplyCallback callback) {
    try (var _ = lock.acquire()) {
      waiting.add(callback);
      if (waiting.size() > 1) return;
    }
    flusher.submit(this::flush);
  }

  private void flush() {
    List<ReplyCallback> now = takeWaiting();
    int error = Export.DONE;
    try {
      layer.flush();
    } catch (IOException | RuntimeException e) {
      LOG.error("export {}: a flush failed", export, e);
      error = Errno.EIO;
    }
    for (ReplyCallback callback : now) callback.complete(error);
  }

  private List<ReplyCallback> takeWaiting() {
    try (var _ = lock.acquire()) {
      List<ReplyCallback> now = waiting;
      waiting = new ArrayList<>();
      return now;
    }
  }
}

package io.backstay.archive.export;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.nbd.Export.Answer;
import io.backstay.seam.Guard;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs one flush at a time. Each flush serves all requests that arrived before it started. */
final class Flushes {
  private static final Logger LOG = LoggerFactory.getLogger(Flushes.class);

  private final String export;
  private final WriteLayer layer;
  private final ThreadPool flusher;
  private final Guard lock = new Guard();
  private List<Answer> waiting = new ArrayList<>();

  /**
   * @param flusher must have exactly one thread
   */
  Flushes(String export, WriteLayer layer, ThreadPool flusher) {
    this.export = export;
    this.layer = layer;
    this.flusher = flusher;
  }

  /** Adds a flush request, which completes when all earlier writes are durable. */
  void add(Answer answer) {
    try (var _ = lock.hold()) {
      waiting.add(answer);
      if (waiting.size() > 1) return;
    }
    flusher.add(this::flush);
  }

  private void flush() {
    List<Answer> now = takeWaiting();
    int error = Export.DONE;
    try {
      layer.flush();
    } catch (IOException | RuntimeException e) {
      LOG.error("export {}: a flush failed", export, e);
      error = Errno.EIO;
    }
    for (Answer answer : now) answer.done(error);
  }

  private List<Answer> takeWaiting() {
    try (var _ = lock.hold()) {
      List<Answer> now = waiting;
      waiting = new ArrayList<>();
      return now;
    }
  }
}

package io.backstay.archive.export;

import io.backstay.nbd.Export;
import io.backstay.nbd.Export.ReplyCallback;
import java.util.concurrent.atomic.AtomicInteger;

/** Collects the results of the parts of a split request, and responds when all are done. */
final class SplitRequestCollector implements ReplyCallback {
  private final ReplyCallback whole;

  /** Number of unfinished parts, plus one while parts are still being started. */
  private final AtomicInteger outstanding = new AtomicInteger(1);

  private final AtomicInteger error = new AtomicInteger(Export.DONE);

  SplitRequestCollector(ReplyCallback whole) {
    this.whole = whole;
  }

  /** Adds a part, and returns the callback for its result. */
  ReplyCallback addPart() {
    outstanding.incrementAndGet();
    return this;
  }

  /** Handles the return value of an export method that was passed a {@link #addPart}. */
  void onPartReturned(int result) {
    if (result != Export.DEFERRED) complete(result);
  }

  @Override
  public void complete(int partError) {
    error.compareAndSet(Export.DONE, partError);
    if (outstanding.decrementAndGet() == 0) whole.complete(error.get());
  }

  /** Call this after starting all parts. Returns the result of the whole request. */
  int result() {
    return outstanding.decrementAndGet() == 0 ? error.get() : Export.DEFERRED;
  }
}

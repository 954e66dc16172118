package io.backstay.archive.export;

import io.backstay.nbd.Export;
import io.backstay.nbd.Export.Answer;
import java.util.concurrent.atomic.AtomicInteger;

/** Collects the results of the parts of a split request, and responds when all are done. */
final class SplitRequest implements Answer {
  private final Answer whole;

  /** Number of unfinished parts, plus one while parts are still being started. */
  private final AtomicInteger missing = new AtomicInteger(1);

  private final AtomicInteger error = new AtomicInteger(Export.DONE);

  SplitRequest(Answer whole) {
    this.whole = whole;
  }

  /** Adds a part, and returns the callback for its result. */
  Answer part() {
    missing.incrementAndGet();
    return this;
  }

  /** Handles the return value of an export method that was passed a {@link #part}. */
  void said(int result) {
    if (result != Export.LATER) done(result);
  }

  @Override
  public void done(int partError) {
    error.compareAndSet(Export.DONE, partError);
    if (missing.decrementAndGet() == 0) whole.done(error.get());
  }

  /** Call this after starting all parts. Returns the result of the whole request. */
  int result() {
    return missing.decrementAndGet() == 0 ? error.get() : Export.LATER;
  }
}

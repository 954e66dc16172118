package io.backstay.nbd;

import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Queue of replies that other threads pass to an export's event loop. Adding a reply to an empty
 * queue wakes the event loop, which then sends all queued replies, with one flush per connection.
 */
final class LateAnswers {
  private final EventLoop loop;
  private final ExportMeters meters;

  /** The newest reply, linked to the older ones. */
  private final AtomicReference<Request> newest = new AtomicReference<>();

  private final List<Transmission> touched = new ArrayList<>();

  LateAnswers(EventLoop loop, ExportMeters meters) {
    this.loop = loop;
    this.meters = meters;
  }

  /** Any thread may call this. */
  void put(Request request) {
    Request older;
    do {
      older = newest.get();
      request.next = older;
    } while (!newest.compareAndSet(older, request));
    if (older != null) return;
    try {
      loop.execute(this::answerAll);
    } catch (RejectedExecutionException serverIsClosed) {
      // The server is closed, so the connection is gone. The memory is freed on process exit.
      newest.set(null);
    }
  }

  private void answerAll() {
    meters.lookAtClock();
    Request request = inOrder(newest.getAndSet(null));
    while (request != null) {
      Request following = request.next;
      request.next = null;
      if (request.connection.answerLate(request)) touched.add(request.connection);
      request = following;
    }
    for (Transmission connection : touched) connection.settle();
    touched.clear();
  }

  private static Request inOrder(Request newest) {
    Request oldest = null;
    Request rest = newest;
    while (rest != null) {
      Request older = rest.next;
      rest.next = oldest;
      oldest = rest;
      rest = older;
    }
    return oldest;
  }
}

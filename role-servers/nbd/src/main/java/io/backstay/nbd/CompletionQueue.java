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
final class CompletionQueue {
  private final EventLoop loop;
  private final ExportMetrics meters;

  /** The newest reply, linked to the older ones. */
  private final AtomicReference<NbdRequest> newest = new AtomicReference<>();

  private final List<TransmissionHandler> touched = new ArrayList<>();

  CompletionQueue(EventLoop loop, ExportMetrics meters) {
    this.loop = loop;
    this.meters = meters;
  }

  /** Any thread may call this. */
  void put(NbdRequest request) {
    NbdRequest older;
    do {
      older = newest.get();
      request.next = older;
    } while (!newest.compareAndSet(older, request));
    if (older != null) return;
    try {
      loop.execute(this::sendAll);
    } catch (RejectedExecutionException serverIsClosed) {
      // The server is closed, so the connection is gone. The memory is freed on process exit.
      newest.set(null);
    }
  }

  private void sendAll() {
    meters.updateClock();
    NbdRequest request = inOrder(newest.getAndSet(null));
    while (request != null) {
      NbdRequest following = request.next;
      request.next = null;
      if (request.connection.sendDeferredReply(request)) touched.add(request.connection);
      request = following;
    }
    for (TransmissionHandler connection : touched) connection.flushReplies();
    touched.clear();
  }

  private static NbdRequest inOrder(NbdRequest newest) {
    NbdRequest oldest = null;
    NbdRequest rest = newest;
    while (rest != null) {
      NbdRequest older = rest.next;
      rest.next = oldest;
      oldest = rest;
      rest = older;
    }
    return oldest;
  }
}

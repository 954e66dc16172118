package io.backstay.archive.ingest;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.CloseableLock;
import io.backstay.wire.Channel;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.Condition;

/**
 * The image transfers in progress, one per volume. A newer backup closes the older backup's
 * connection and waits until the data received so far is durable. A replication waits until no
 * other transfer is running.
 */
final class IngestTracker {
  private final CloseableLock lock = new CloseableLock();
  private final Condition ended = lock.newCondition();
  private final Map<String, ActiveIngest> active = new HashMap<>();

  /**
   * @param stop makes the transfer end soon
   */
  private record ActiveIngest(String operation, Runnable stop) {}

  interface Precondition {
    void run() throws BackstayException;
  }

  boolean isActive(String volume) {
    try (var _ = lock.acquire()) {
      return active.containsKey(volume);
    }
  }

  /** Stops the volume's running transfer, if any, and waits for it to exit. */
  void preempt(String volume) throws InterruptedException {
    try (var _ = lock.acquire()) {
      while (active.containsKey(volume)) {
        active.get(volume).stop.run();
        ended.await();
      }
    }
  }

  /**
   * Waits until no other image transfer of the volume is running.
   *
   * @param current rejects the image if a newer operation has replaced it in the meantime
   */
  void begin(Channel channel, Message.OpenImage open, Precondition current)
      throws BackstayException, InterruptedException {
    try (var _ = lock.acquire()) {
      current.run();
      while (active.containsKey(open.volume())) {
        ActiveIngest other = active.get(open.volume());
        if (open.source() instanceof ImageSource.Replica replica
            && !other.operation.equals(open.operation()))
          throw busyError(open.volume(), replica.point().gid());
        other.stop.run();
        ended.await();
        current.run();
      }
      active.put(open.volume(), new ActiveIngest(open.operation(), channel::close));
    }
  }

  /**
   * Begins a fetch from a bucket, which never displaces another transfer.
   *
   * @throws BackstayException {@code busy}, so that the fetch is retried
   */
  void beginFetch(String volume, String operation, Runnable stop) throws BackstayException {
    try (var _ = lock.acquire()) {
      if (active.putIfAbsent(volume, new ActiveIngest(operation, stop)) != null)
        throw ErrorCode.BUSY.exception("another image transfer of the volume is running");
    }
  }

  void end(String volume) {
    try (var _ = lock.acquire()) {
      active.remove(volume);
      ended.signalAll();
    }
  }

  /** Refuses a second replication, because two could keep displacing each other forever. */
  private static BackstayException busyError(String volume, long gid) {
    return ErrorCode.ALREADY_RUNNING
        .exception("another image transfer is running")
        .attempted("send point %d of %s".formatted(gid, volume));
  }
}

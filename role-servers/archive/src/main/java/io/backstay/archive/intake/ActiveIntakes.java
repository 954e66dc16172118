package io.backstay.archive.intake;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Guard;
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
final class ActiveIntakes {
  private final Guard lock = new Guard();
  private final Condition ended = lock.newCondition();
  private final Map<String, Active> active = new HashMap<>();

  /**
   * @param stop makes the transfer end soon
   */
  private record Active(String operation, Runnable stop) {}

  interface Check {
    void run() throws RefusedException;
  }

  boolean has(String volume) {
    try (var _ = lock.hold()) {
      return active.containsKey(volume);
    }
  }

  /** Stops the volume's running transfer, if any, and waits for it to exit. */
  void displace(String volume) throws InterruptedException {
    try (var _ = lock.hold()) {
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
  void begin(Channel channel, Message.OpenImage open, Check current)
      throws RefusedException, InterruptedException {
    try (var _ = lock.hold()) {
      current.run();
      while (active.containsKey(open.volume())) {
        Active other = active.get(open.volume());
        if (open.source() instanceof ImageSource.Replica replica
            && !other.operation.equals(open.operation()))
          throw busy(open.volume(), replica.point().gid());
        other.stop.run();
        ended.await();
        current.run();
      }
      active.put(open.volume(), new Active(open.operation(), channel::close));
    }
  }

  /**
   * Begins a fetch from a bucket, which never displaces another transfer.
   *
   * @throws RefusedException {@code busy}, so that the fetch is retried
   */
  void beginFetch(String volume, String operation, Runnable stop) throws RefusedException {
    try (var _ = lock.hold()) {
      if (active.putIfAbsent(volume, new Active(operation, stop)) != null)
        throw new RefusedException(
            RefusalCode.BUSY, "another image transfer of the volume is running");
    }
  }

  void end(String volume) {
    try (var _ = lock.hold()) {
      active.remove(volume);
      ended.signalAll();
    }
  }

  /** Refuses a second replication, because two could keep displacing each other forever. */
  private static RefusedException busy(String volume, long gid) {
    return new RefusedException(
        Refusal.of(RefusalCode.ALREADY_RUNNING, "another image transfer is running")
            .attempted("send point %d of %s".formatted(gid, volume)));
  }
}

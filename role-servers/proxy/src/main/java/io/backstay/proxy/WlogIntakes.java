package io.backstay.proxy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Shipping;
import io.backstay.model.Signed;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Guard;
import io.backstay.server.Authorisation;
import io.backstay.server.RoleParts;
import io.backstay.wire.Channel;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.Condition;

/**
 * The log transfers in progress, at most one per volume and storage server. (While the target
 * changes, two storage servers send their logs; see rule R8.) A second transfer from the same
 * server stops the first and waits for it to exit.
 */
final class WlogIntakes {
  /** Maximum number of intervals received in parallel, across all volumes. */
  private static final int RECEIVED_MAX = 2;

  private final RoleParts parts;
  private final ProxyVolumes volumes;
  private final BufferPool received;
  private final BufferPool converted;
  private final Guard lock = new Guard();
  private final Condition ended = lock.newCondition();
  private final Map<Sender, Channel> active = new HashMap<>();

  private record Sender(String volume, String storage) {}

  WlogIntakes(RoleParts parts, ProxyVolumes volumes, int intervalBytesMax) {
    this.parts = parts;
    this.volumes = volumes;
    this.received = parts.buffers(RECEIVED_MAX, intervalBytesMax);
    int compressors = parts.config().transfers().compressors();
    this.converted = parts.buffers(1, ConversionMemory.bytes(compressors));
  }

  /** Handles the whole conversation, from {@code OpenWlog} until the storage server ends it. */
  void take(Channel channel, Message.OpenWlog open)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord theirs = parts.records().check(open.record());
    authorise(channel.peer(), theirs);
    if (open.blockBytes() != LogLayout.LOG_BLOCK)
      throw new RefusedException(
          RefusalCode.UNSUPPORTED,
          "unsupported log block size of %d bytes".formatted(open.blockBytes()));
    Optional<Signed> newer = volumes.exchange(theirs, open.record());
    String volume = theirs.volume();
    Sender sender = new Sender(volume, channel.peer().name());
    begin(sender, channel);
    try {
      take(channel, open, volumes.open(volume), newer);
    } finally {
      end(sender);
    }
  }

  private void take(
      Channel channel, Message.OpenWlog open, OpenVolume volume, Optional<Signed> newer)
      throws RefusedException, IOException, InterruptedException {
    volume.taking(open.session().number());
    try {
      new WlogIntake(parts, volume, open, received, converted, channel).run(newer);
    } finally {
      volume.takingNoMore(open.session().number());
    }
  }

  private void authorise(Peer peer, ProtectionRecord record) throws RefusedException {
    Authorisation.require(peer, "send the log of " + record.volume(), Role.STORAGE);
    requireSender(peer, record);
    String self = parts.config().name();
    if (record.shipping().filter(shipping -> shipping.proxies().contains(self)).isEmpty())
      throw refused(
          peer,
          record,
          "proxies %s, not %s"
              .formatted(record.shipping().map(Shipping::proxies).orElse(List.of()), self));
  }

  /** A storage server may send logs only for its own volumes (rule K5). */
  static void requireSender(Peer peer, ProtectionRecord record) throws RefusedException {
    if (!record.sendsLog(peer.name())) throw refused(peer, record, "storage " + record.storage());
  }

  private static RefusedException refused(Peer peer, ProtectionRecord record, String named) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.NOT_AUTHORISED,
                "this storage server is not allowed to send this log to this proxy")
            .attempted("send the log of %s from %s".formatted(record.volume(), peer.name()))
            .found("the volume record lists " + named));
  }

  private void begin(Sender sender, Channel channel) throws InterruptedException {
    try (var _ = lock.hold()) {
      while (active.containsKey(sender)) {
        active.get(sender).close();
        ended.await();
      }
      active.put(sender, channel);
    }
  }

  private void end(Sender sender) {
    try (var _ = lock.hold()) {
      active.remove(sender);
      ended.signalAll();
    }
  }

  /** Stops the volume's running transfers, if any, and waits for them to exit. */
  void displace(String volume) throws InterruptedException {
    try (var _ = lock.hold()) {
      for (List<Channel> open; !(open = of(volume)).isEmpty(); ended.await())
        open.forEach(Channel::close);
    }
  }

  private List<Channel> of(String volume) {
    return active.entrySet().stream()
        .filter(one -> one.getKey().volume().equals(volume))
        .map(Map.Entry::getValue)
        .toList();
  }
}

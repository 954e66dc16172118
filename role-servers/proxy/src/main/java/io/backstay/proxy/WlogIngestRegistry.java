package io.backstay.proxy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.server.PeerRoleAuthoriser;
import io.backstay.server.ServerContext;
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
 * changes, two storage servers send their logs.) A second transfer from the same server stops the
 * first and waits for it to exit.
 */
final class WlogIngestRegistry {
  /** Maximum number of intervals received in parallel, across all volumes. */
  private static final int RECEIVED_MAX = 2;

  private final ServerContext context;
  private final ProxyVolumeRegistry volumes;
  private final BufferPool received;
  private final BufferPool converted;
  private final CloseableLock lock = new CloseableLock();
  private final Condition ended = lock.newCondition();
  private final Map<SenderKey, Channel> active = new HashMap<>();

  private record SenderKey(String volume, String storage) {}

  WlogIngestRegistry(ServerContext context, ProxyVolumeRegistry volumes, int intervalBytesMax) {
    this.context = context;
    this.volumes = volumes;
    this.received = context.newBufferPool(RECEIVED_MAX, intervalBytesMax);
    int compressors = context.config().transfers().compressors();
    this.converted = context.newBufferPool(1, ConversionBuffers.bytes(compressors));
  }

  /** Handles the whole conversation, from {@code OpenWlog} until the storage server ends it. */
  void accept(Channel channel, Message.OpenWlog open)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord theirs = context.recordVerifier().verify(open.record());
    authorise(channel.peer(), theirs);
    if (open.blockBytes() != LogLayout.LOG_BLOCK)
      throw ErrorCode.UNSUPPORTED.exception(
          "unsupported log block size of %d bytes".formatted(open.blockBytes()));
    Optional<SignedContent> newer = volumes.exchangeRecord(theirs, open.record());
    String volume = theirs.volume();
    SenderKey sender = new SenderKey(volume, channel.peer().name());
    register(sender, channel);
    try {
      accept(channel, open, volumes.open(volume), newer);
    } finally {
      unregister(sender);
    }
  }

  private void accept(
      Channel channel,
      Message.OpenWlog open,
      VolumeDiffForwarder volume,
      Optional<SignedContent> newer)
      throws BackstayException, IOException, InterruptedException {
    volume.beginReceiving(open.session().number());
    try {
      new WlogIngest(context, volume, open, received, converted, channel).run(newer);
    } finally {
      volume.endReceiving(open.session().number());
    }
  }

  private void authorise(Peer peer, VolumeRecord record) throws BackstayException {
    PeerRoleAuthoriser.require(peer, "send the log of " + record.volume(), Role.STORAGE);
    requireSender(peer, record);
    String self = context.config().name();
    if (record.shipping().filter(shipping -> shipping.proxies().contains(self)).isEmpty())
      throw rejectionError(
          peer,
          record,
          "proxies %s, not %s"
              .formatted(record.shipping().map(ShippingSettings::proxies).orElse(List.of()), self));
  }

  /** A storage server may send logs only for its own volumes. */
  static void requireSender(Peer peer, VolumeRecord record) throws BackstayException {
    if (!record.isLogSentBy(peer.name()))
      throw rejectionError(peer, record, "storage " + record.storage());
  }

  private static BackstayException rejectionError(Peer peer, VolumeRecord record, String named) {
    return ErrorCode.NOT_AUTHORISED
        .exception("this storage server is not allowed to send this log to this proxy")
        .attempted("send the log of %s from %s".formatted(record.volume(), peer.name()))
        .found("the volume record lists " + named);
  }

  private void register(SenderKey sender, Channel channel) throws InterruptedException {
    try (var _ = lock.acquire()) {
      while (active.containsKey(sender)) {
        active.get(sender).close();
        ended.await();
      }
      active.put(sender, channel);
    }
  }

  private void unregister(SenderKey sender) {
    try (var _ = lock.acquire()) {
      active.remove(sender);
      ended.signalAll();
    }
  }

  /** Stops the volume's running transfers, if any, and waits for them to exit. */
  void stopTransfers(String volume) throws InterruptedException {
    try (var _ = lock.acquire()) {
      for (List<Channel> open; !(open = channelsOf(volume)).isEmpty(); ended.await())
        open.forEach(Channel::close);
    }
  }

  private List<Channel> channelsOf(String volume) {
    return active.entrySet().stream()
        .filter(entry -> entry.getKey().volume().equals(volume))
        .map(Map.Entry::getValue)
        .toList();
  }
}

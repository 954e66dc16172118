package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.LogReleasePolicy;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Chooses the proxy for one volume's log: the first in the configured order that is reachable and
 * not cut off.
 *
 * <p>A proxy is <em>cut off</em> if it accepts the log, but cannot deliver it to an archive that
 * this server can reach. That matters only if the log is kept until the archives have it: the log
 * would overflow, although another proxy could deliver it. Thread-safe.
 */
final class ProxySelector {
  private static final Logger LOG = LoggerFactory.getLogger(ProxySelector.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);

  /**
   * How long deliveries must fail before a proxy counts as cut off. This exceeds the proxy's
   * longest retry delay, so that it has time to reconnect to an archive that has restarted.
   */
  private static final Duration CUT_OFF_AFTER = Duration.ofSeconds(15);

  private final ServerContext context;
  private final LocalVolumeRecordStore records;
  private final String volume;
  private final WlogSenderState state;

  /** When each proxy was first found unable to deliver to an archive that is up. */
  private final Map<String, Long> failingNanos = new ConcurrentHashMap<>();

  private final Set<String> cutOff = ConcurrentHashMap.newKeySet();

  ProxySelector(
      ServerContext context, LocalVolumeRecordStore records, String volume, WlogSenderState state) {
    this.context = context;
    this.records = records;
    this.volume = volume;
    this.state = state;
  }

  /** The volume's proxies in the configured order, except that cut-off proxies come last. */
  List<String> rankedProxies() {
    return records.shippingSettings().proxies().stream()
        .sorted(Comparator.comparing(cutOff::contains))
        .toList();
  }

  /**
   * Waits until a better proxy than this one is available. Blocks on the network.
   *
   * @param over opened to end the wait
   * @return false if the wait was ended
   */
  boolean awaitBetterProxy(String current, WakeSignal over) throws InterruptedException {
    while (true) {
      Optional<Cut> archived = state.lastArchivedCut();
      if (over.await(POLL_INTERVAL)) return false;
      if (state.lastArchivedCut().equals(archived) && !state.lastSentCut().equals(archived))
        examine(current);
      else clear(current);
      for (String other : Set.copyOf(cutOff)) if (!other.equals(current)) examine(other);

      for (String other : rankedProxies()) {
        if (other.equals(current)) break;
        if (isReachable(other)) return true;
      }
    }
  }

  private void examine(String proxy) throws InterruptedException {
    Optional<String> archive = missedArchive(proxy);
    if (archive.isEmpty()) {
      clear(proxy);
      return;
    }
    long since = failingNanos.computeIfAbsent(proxy, _ -> context.env().nanoTime());
    if (context.env().nanoTime() - since >= CUT_OFF_AFTER.toNanos() && cutOff.add(proxy))
      LOG.warn(
          "volume {}: {} cannot deliver to {}; preferring the other proxies",
          volume,
          proxy,
          archive.get());
  }

  private void clear(String proxy) {
    failingNanos.remove(proxy);
    cutOff.remove(proxy);
  }

  /** An archive that this server can reach, but to which the proxy cannot deliver. */
  private Optional<String> missedArchive(String proxy) throws InterruptedException {
    if (records.shippingSettings().releaseOn() != LogReleasePolicy.ARCHIVE) return Optional.empty();
    for (Reply.DiffDeliveryInfo delivery : deliveries(proxy))
      if (delivery.failingSince().isPresent() && isReachable(delivery.archive()))
        return Optional.of(delivery.archive());
    return Optional.empty();
  }

  private List<Reply.DiffDeliveryInfo> deliveries(String proxy) throws InterruptedException {
    try {
      return context
          .servers()
          .query(proxy, new Command.ListVolumes(volume), Reply.Volumes.class)
          .volumes()
          .stream()
          .flatMap(info -> info.spool().stream())
          .flatMap(spool -> spool.deliveries().stream())
          .toList();
    } catch (BackstayException | IOException e) {
      return List.of();
    }
  }

  private boolean isReachable(String server) throws InterruptedException {
    try (Channel _ = context.dial(server)) {
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}

package io.backstay.status;

import io.backstay.diagnosis.CopyRetention;
import io.backstay.status.StatusReport.Newest;
import io.backstay.status.StatusReport.State;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * How far a volume's data have come on their way to the archives. Each value was reported by the
 * server at the end of that hop.
 *
 * @param storage present while the storage keeps the log for an archive
 * @param proxies in the order of the volume's record, then others that still have diffs
 * @param archives in the order of the volume's record
 * @param replicas other archives, which get their points from an archive
 */
public record Hops(
    Optional<ToProxy> storage,
    List<AtProxy> proxies,
    List<AtArchive> archives,
    List<AtArchive> replicas) {
  public Hops {
    proxies = List.copyOf(proxies);
    archives = List.copyOf(archives);
    replicas = List.copyOf(replicas);
  }

  /** The state at one of the volume's archives. */
  public AtArchive archive(String server) {
    return archives.stream().filter(one -> one.server().equals(server)).findFirst().orElseThrow();
  }

  /**
   * From the storage to a proxy.
   *
   * @param proxy that receives the log now
   * @param unsentBytes log that no proxy has stored
   * @param unarchivedBytes log that is not known to be at all archives
   * @param lagSeconds age of the oldest write that no proxy has; 0 if there is none, empty if
   *     unknown
   * @param sent newest cut that a proxy has
   * @param failingSince when proxies stopped accepting the log; {@code trouble} is the reason
   */
  public record ToProxy(
      String server,
      Optional<String> proxy,
      long unsentBytes,
      long unarchivedBytes,
      Optional<Long> lagSeconds,
      Optional<Newest> sent,
      Optional<Instant> failingSince,
      Optional<String> trouble) {
    static ToProxy of(String server, Reply.ShippingFacts facts, Instant now) {
      return new ToProxy(
          server,
          facts.proxy(),
          facts.unsentBytes(),
          facts.unarchivedBytes(),
          facts.unsentBytes() == 0 ? Optional.of(0L) : facts.oldestUnsent().map(at -> age(at, now)),
          facts.sent().map(cut -> new Newest(cut.gid(), cut.time())),
          facts.failingSince(),
          facts.trouble());
    }
  }

  /**
   * @param since present with UNKNOWN: when it last answered, if ever
   * @param spool empty if it did not answer, or never had data of the volume
   */
  public record AtProxy(
      String server, State state, Optional<Instant> since, Optional<Spool> spool) {}

  /**
   * The data of the volume that a proxy stores.
   *
   * @param diffs number of diffs that some archive does not have yet
   * @param putAside number of diffs that an archive refused for good
   */
  public record Spool(
      int diffs, long bytes, Optional<Long> receivedGid, int putAside, List<Delivery> deliveries) {
    static Spool of(Reply.SpoolFacts facts, Instant now) {
      return new Spool(
          facts.diffs(),
          facts.bytes(),
          facts.receivedGid(),
          facts.putAside(),
          facts.deliveries().stream().map(one -> Delivery.of(one, now)).toList());
    }
  }

  /**
   * From a proxy to an archive.
   *
   * @param lagSeconds age of the oldest waiting diff; 0 if there is none
   * @param failingSince first failure since the archive last accepted a diff; wdiff-send-error in
   *     walb
   */
  public record Delivery(
      String archive,
      int diffs,
      long bytes,
      long lagSeconds,
      Optional<Instant> failingSince,
      Optional<String> trouble) {
    static Delivery of(Reply.Delivery facts, Instant now) {
      return new Delivery(
          facts.archive(),
          facts.diffs(),
          facts.bytes(),
          facts.oldest().map(oldest -> age(oldest, now)).orElse(0L),
          facts.failingSince(),
          facts.trouble());
    }
  }

  /**
   * The points of an archive, as the archive itself reported them.
   *
   * @param since present with UNKNOWN: when it last answered, if ever
   * @param upToDateAt the newest restorable state is that of this time; empty if nothing is
   *     restorable, or the archive did not answer
   * @param ageSeconds age of that state
   * @param behindDiffs diffs that proxies have for it, as far as the proxies answered
   * @param chain present for a logged volume
   * @param storedBytes disk space of its images and diffs; empty if it did not answer
   * @param fedBy source of new points, in words: the log, schedules, manual runs
   * @param retention empty if the archive or the catalog did not answer
   */
  public record AtArchive(
      String server,
      State state,
      Optional<Instant> since,
      Optional<Newest> newestRestorable,
      Optional<Instant> upToDateAt,
      Optional<Long> ageSeconds,
      int behindDiffs,
      long behindBytes,
      Optional<Chain> chain,
      Optional<Long> storedBytes,
      List<String> fedBy,
      Optional<CopyRetention> retention) {
    /** A diff is missing there, and no proxy that answered has one for this archive. */
    boolean isStuck() {
      return behindDiffs == 0 && chain.flatMap(Chain::missing).isPresent();
    }
  }

  /**
   * The diffs of a volume at an archive.
   *
   * @param pendingSessions new sessions whose diffs it stores before it can use them
   * @param latestGid end of the unbroken chain
   * @param missing why the chain does not continue although later diffs are there, in words
   */
  public record Chain(
      Optional<Integer> session,
      List<Integer> pendingSessions,
      int diffs,
      long diffBytes,
      Optional<Long> latestGid,
      Optional<String> missing) {
    static Chain of(Reply.ChainFacts facts) {
      return new Chain(
          facts.session(),
          facts.pending(),
          facts.diffs(),
          facts.diffBytes(),
          facts.latestGid(),
          facts.missing());
    }
  }

  /** In whole seconds, and never negative, although the clocks of two nodes differ a little. */
  static long age(Instant at, Instant now) {
    return Math.max(0, Duration.between(at, now).toSeconds());
  }
}

package io.backstay.storage;

import io.backstay.log.CutFeed;
import io.backstay.log.LogExtract;
import io.backstay.model.Cut;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Session;
import io.backstay.model.Signed;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.transfer.Pace;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.PackHeader;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Condition;

/** The storage's side of the messages that {@link Message.OpenWlog} describes. */
final class WlogConversation {
  /** Maximum number of intervals in transfer. Each has at most 32 MiB and one pack. */
  private static final int IN_FLIGHT = 4;

  private static final Duration LOOK = Duration.ofSeconds(1);

  /** Interval for attempts to return to a preferred proxy (rule X1). */
  private static final Duration RETURN_EVERY = Duration.ofSeconds(10);

  /** Interval for reports that the volume is idle (rule M4). */
  private static final Duration IDLE_EVERY = Duration.ofSeconds(5);

  /**
   * While the transfer waits for a burst of writes, it checks this often whether the burst has
   * ended.
   */
  private static final Duration YIELD = Duration.ofMillis(2);

  /** Maximum delay of an interval by such waits. */
  private static final Duration YIELD_MOST = Duration.ofSeconds(1);

  private final WlogSender sender;
  private final Channel channel;
  private final LogExtract extract;
  private final Session session;
  private final CutFeed feed;
  private final Time time;
  private final Pace pace;

  private final Guard lock = new Guard();
  private final Condition answered = lock.newCondition();
  private final ArrayDeque<Cut> inFlight = new ArrayDeque<>();
  private final UnarchivedCuts unarchived = new UnarchivedCuts();
  private Optional<IOException> over = Optional.empty();
  private boolean moved;
  private long recordVersion;
  private Cut last;
  private long idleNanos;
  private long yieldUntil;

  /**
   * @param from begin of the first interval
   */
  WlogConversation(
      WlogSender sender, Channel channel, LogExtract extract, Session session, Cut from) {
    this.sender = sender;
    this.channel = channel;
    this.extract = extract;
    this.session = session;
    this.last = from;
    this.feed = sender.feed();
    this.time = sender.parts().time();
    this.pace = sender.pace();
  }

  /** Both sides keep the newer one of their two records (rule M3). */
  void open() throws RefusedException, IOException, InterruptedException {
    recordVersion = sender.recordVersion();
    Signed record =
        sender.records().signed().orElseThrow(() -> new IOException("the volume has no record"));
    channel.send(
        Frame.of(new Message.OpenWlog(record, session, extract.salt(), LogLayout.LOG_BLOCK)));
    switch (channel.receive().message()) {
      case Message.WlogReady(Optional<Signed> newer) -> {
        if (newer.isPresent()) sender.records().take(newer.get());
      }
      case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
      case Message other ->
          throw new IOException("the opening of a log was answered with " + other.words());
    }
    time.fork("wlog answers", this::receive);
  }

  /**
   * Sends the intervals until the session or the connection ends, the volume gets another record,
   * or a preferred proxy is available again.
   *
   * @param later this proxy, unless it is the first one
   */
  void untilOver(Optional<String> later) throws IOException, InterruptedException {
    long looked = time.nanos();
    while (!sender.isStopped() && isCurrent()) {
      requireOpen();
      sender.askAgain(session);
      Optional<Cut> next = feed.after(last);
      if (next.isPresent()) {
        send(last, next.get());
        last = next.get();
        idleNanos = time.nanos();
      } else {
        if (nothingInFlight()) sender.taken();
        feed.recorded().await(LOOK);
        sayIdle();
      }
      if (later.isPresent() && time.nanos() - looked >= RETURN_EVERY.toNanos()) {
        if (isEarlierThere(later.get())) break;
        looked = time.nanos();
      }
    }
    if (!sender.isStopped()) awaitInFlight(0);
  }

  private boolean isCurrent() {
    return feed.session().equals(Optional.of(session))
        && sender.recordVersion() == recordVersion
        && !sender.isContradicted();
  }

  private boolean isEarlierThere(String name) throws InterruptedException {
    List<String> proxies = sender.shipping().proxies();
    for (String earlier : proxies.subList(0, Math.max(0, proxies.indexOf(name)))) {
      try (Channel other = sender.parts().dial(earlier)) {
        return true;
      } catch (IOException e) {
        continue;
      }
    }
    return false;
  }

  private void send(Cut begin, Cut end) throws IOException, InterruptedException {
    awaitInFlight(IN_FLIGHT - 1);
    try (var _ = lock.hold()) {
      inFlight.add(end);
    }
    Duration age = Duration.between(end.time(), time.now());
    yieldUntil =
        time.nanos() + Math.clamp(YIELD_MOST.minus(age).toNanos(), 0, YIELD_MOST.toNanos());
    say(Frame.of(new Message.WlogInterval(begin, end)));
    try {
      for (long lsid = begin.lsid(); lsid < end.lsid(); ) lsid = sendStretch(lsid, end.lsid());
    } catch (MalformedLogException e) {
      awaitInFlight(1); // the intervals before it are intact
      throw e;
    }
  }

  /**
   * @return the begin of the next part
   */
  private long sendStretch(long lsid, long endLsid) throws IOException, InterruptedException {
    while (sender.writersGoFirst() && time.nanos() < yieldUntil) time.sleep(YIELD);
    BufferPool.Lease lease = sender.buffers().take();
    Payload payload;
    long next;
    try {
      List<PackHeader> packs = extract.read(lsid, endLsid, lease.buffer());
      next = packs.getLast().nextLsid();
      payload = Payload.of(lease.buffer(), lease::close);
    } catch (IOException | RuntimeException e) {
      lease.close();
      throw e;
    }
    try {
      pace.await(payload.sizeBytes(), sender::isStopped);
    } catch (InterruptedException e) {
      payload.close();
      throw e;
    }
    say(new Frame(new Message.WlogPacks(lsid), payload));
    return next;
  }

  /** The proxy's last message says why it closed. The receiving thread may still read it. */
  private void say(Frame frame) throws IOException, InterruptedException {
    try {
      channel.send(frame);
    } catch (ChannelClosedException e) {
      throw whyOver();
    }
  }

  private IOException whyOver() throws InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      while (over.isEmpty()) answered.await();
      return over.get();
    }
  }

  private void awaitInFlight(int most) throws IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      while (inFlight.size() > most && over.isEmpty()) answered.await();
      if (over.isPresent()) throw over.get();
    }
  }

  private boolean nothingInFlight() {
    try (var _ = lock.hold()) {
      return inFlight.isEmpty();
    }
  }

  private void requireOpen() throws IOException {
    try (var _ = lock.hold()) {
      if (over.isPresent()) throw over.get();
    }
  }

  /**
   * Reports an idle volume, so that its newest point does not age (rule M4). This needs evidence
   * that nothing was written since the newest cut.
   */
  private void sayIdle() throws IOException, InterruptedException {
    if (time.nanos() - idleNanos < IDLE_EVERY.toNanos()) return;
    if (!nothingInFlight()) return;
    Optional<Instant> quiet = feed.quietSince(last);
    if (quiet.isEmpty()) return;
    idleNanos = time.nanos();
    say(Frame.of(new Message.WlogIdle(session.number(), last.gid(), quiet.get())));
  }

  // ---- the receiving thread

  private void receive() {
    try {
      while (true) receiveOne();
    } catch (IOException e) {
      end(e);
    } catch (RuntimeException | OutOfMemoryError e) {
      end(new IOException(e));
    } catch (InterruptedException e) {
      end(new IOException("interrupted", e));
      Thread.currentThread().interrupt();
    }
  }

  private void receiveOne() throws IOException, InterruptedException {
    switch (channel.receive().message()) {
      case Message.WlogStored(int number, long gid) -> {
        Cut cut = stored(number, gid);
        sender.stored(cut);
      }
      case Message.WlogArchived(int number, long gid) -> archived(number, gid);
      case Message.Answer(Reply.Refused refused) -> {
        RefusalCode code = refused.refusal().code();
        if (code == RefusalCode.OTHER_LOG || code == RefusalCode.SOURCE_OLD)
          sender.contradicted(session, refused.refusal());
        throw new ChannelClosedException(
            "%s: %s".formatted(refused.refusal().message(), refused.refusal().found()));
      }
      case Message other -> throw new IOException("a proxy answered the log with " + other.words());
    }
  }

  private Cut stored(int number, long gid) throws IOException {
    try (var _ = lock.hold()) {
      Cut first = inFlight.peek();
      if (first == null || first.session() != number || first.gid() != gid)
        throw new IOException(
            "a proxy has gid %d of session %d, but %s was expected next"
                .formatted(gid, number, first));
      inFlight.poll();
      unarchived.add(first);
      moved = true;
      answered.signalAll();
      return first;
    }
  }

  private void archived(int number, long gid) {
    if (number != session.number()) return;
    Optional<Cut> newest;
    try (var _ = lock.hold()) {
      newest = unarchived.archived(gid);
    }
    newest.ifPresent(sender::archived);
  }

  private void end(IOException cause) {
    try (var _ = lock.hold()) {
      if (over.isEmpty()) over = Optional.of(cause);
      answered.signalAll();
    }
    // Wakes the thread that waits for new cuts: it has to see that the conversation is over.
    feed.recorded().open();
  }

  /** Whether the proxy has stored any log. */
  boolean moved() {
    return moved;
  }

  void end() {
    channel.close();
  }
}

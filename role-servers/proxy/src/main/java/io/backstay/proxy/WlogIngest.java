package io.backstay.proxy;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogSession;
import io.backstay.model.SignedContent;
import io.backstay.platform.BufferPool;
import io.backstay.platform.NoSpaceException;
import io.backstay.proxy.IntervalConverter.ConvertedDiff;
import io.backstay.server.ServerContext;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import io.backstay.wlog.LogLayout;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the log of a volume. {@link Message.OpenWlog} describes the messages. Three threads work
 * in parallel, each on a different interval:
 *
 * <pre>
 *   receive a whole interval
 *   check it, convert it and write the diff; then its memory is free    {@link IntervalConverter}
 *   make wdiff and sidecar durable, then send WlogStored                {@link Spool}
 * </pre>
 */
final class WlogIngest {
  private static final Logger LOG = LoggerFactory.getLogger(WlogIngest.class);

  private final ServerContext context;
  private final VolumeDiffForwarder volume;
  private final LogSession session;
  private final int salt;
  private final BufferPool received;
  private final BufferPool memory;
  private final Channel channel;
  private final BlockingQueue<Optional<LogInterval>> complete = new ArrayBlockingQueue<>(1);
  private final BlockingQueue<Optional<ConversionResult>> converted = new ArrayBlockingQueue<>(1);
  private final AtomicBoolean aborted = new AtomicBoolean();

  /**
   * @param diff empty if the proxy already has this diff
   */
  private record ConversionResult(LogInterval interval, Optional<ConvertedDiff> diff)
      implements Closeable {
    @Override
    public void close() throws IOException {
      if (diff.isPresent()) diff.get().close();
    }
  }

  WlogIngest(
      ServerContext context,
      VolumeDiffForwarder volume,
      Message.OpenWlog open,
      BufferPool received,
      BufferPool memory,
      Channel channel) {
    this.context = context;
    this.volume = volume;
    this.session = open.session();
    this.salt = open.salt();
    this.received = received;
    this.memory = memory;
    this.channel = channel;
  }

  /**
   * @param newer the proxy's record, to be sent back if the storage server's is older
   */
  void run(Optional<SignedContent> newer)
      throws BackstayException, IOException, InterruptedException {
    // If there is no space, refuse immediately, so that the storage server tries another proxy
    // before
    // sending any log.
    volume.spool().files().requireSpace(0);
    channel.send(Frame.of(new Message.WlogReady(newer)));
    Thread converter =
        context.env().startVirtualThread("convert " + volume.name(), this::convertAll);
    try (ArchivedGidReporter archived =
        ArchivedGidReporter.start(context.env(), volume, session, channel)) {
      while (true) receive();
    } finally {
      complete.put(Optional.empty());
      converter.join();
    }
  }

  private void receive() throws BackstayException, IOException, InterruptedException {
    Frame frame = channel.receive();
    switch (frame.message()) {
      case Message.WlogInterval(Cut begin, Cut end) -> {
        requireSender();
        receiveInterval(begin, end);
      }
      case Message.WlogIdle(int number, long gid, Instant at) -> {
        requireSender();
        volume.recordIdle(number, gid, at);
      }
      case Message other -> {
        frame.payload().close();
        throw new IOException("unexpected message in a wlog transfer: " + other.description());
      }
    }
  }

  /** Rechecks the sender: the volume may have moved to another storage server. */
  private void requireSender() throws BackstayException {
    WlogIngestRegistry.requireSender(channel.peer(), volume.record());
  }

  private void receiveInterval(Cut begin, Cut end) throws IOException, InterruptedException {
    if (begin.session() != session.number())
      throw new IOException("cut %s does not belong to %s".formatted(begin, session));
    if (end.session() != begin.session() || end.gid() != begin.gid() + 1)
      throw new IOException("cut %s does not directly follow %s".formatted(end, begin));
    long bytes = LogInterval.bytes(begin, end);
    if (bytes > received.bufferBytes())
      throw new IOException(
          "an interval of %d bytes exceeds the limit of %d"
              .formatted(bytes, received.bufferBytes()));
    BufferPool.Lease lease = received.acquire();
    try {
      fill(lease.buffer().clear().limit((int) bytes), begin.lsid());
    } catch (IOException | InterruptedException | RuntimeException e) {
      lease.close();
      throw e;
    }
    complete.put(Optional.of(new LogInterval(session, salt, begin, end, lease)));
  }

  private void fill(ByteBuffer into, long beginLsid) throws IOException, InterruptedException {
    while (into.hasRemaining()) {
      Frame frame = channel.receive();
      try (Payload payload = frame.payload()) {
        long lsid = beginLsid + into.position() / LogLayout.LOG_BLOCK;
        if (!(frame.message() instanceof Message.WlogPacks packs)
            || packs.lsid() != lsid
            || payload.sizeBytes() == 0
            || payload.sizeBytes() % LogLayout.LOG_BLOCK != 0
            || payload.sizeBytes() > into.remaining())
          throw new IOException(
              "expected packs starting at lsid %d, up to %d bytes; got %s with %d bytes"
                  .formatted(
                      lsid, into.remaining(), frame.message().description(), payload.sizeBytes()));
        if (payload.firstDamagedBlock() >= 0)
          throw new IOException("the packs at lsid %d were damaged in transit".formatted(lsid));
        into.put(payload.bytes());
      }
    }
    into.flip();
  }

  // ---- the converting thread

  private void convertAll() {
    Thread storing = context.env().startVirtualThread("store " + volume.name(), this::storeAll);
    try {
      for (Optional<LogInterval> next; (next = complete.take()).isPresent(); ) {
        try (LogInterval interval = next.get()) {
          if (!aborted.get()) convert(interval);
        }
      }
      converted.put(Optional.empty());
      storing.join();
    } catch (InterruptedException e) {
      storing.interrupt();
      Thread.currentThread().interrupt();
    }
  }

  private void convert(LogInterval interval) throws InterruptedException {
    runOrAbort(
        interval,
        () -> {
          Optional<ConvertedDiff> made = Optional.empty();
          if (!volume.hasInterval(interval)) {
            volume.spool().files().requireSpace(interval.log().remaining());
            try (ConversionBuffers work = new ConversionBuffers(memory.acquire(), compressors())) {
              made =
                  Optional.of(
                      new IntervalConverter(volume.record(), volume.spool(), context.env())
                          .convert(interval, work));
            }
          }
          interval.close();
          converted.put(Optional.of(new ConversionResult(interval, made)));
        });
  }

  private int compressors() {
    return context.config().transfers().compressors();
  }

  // ---- the storing thread

  private void storeAll() {
    try {
      for (Optional<ConversionResult> next; (next = converted.take()).isPresent(); )
        store(next.get());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void store(ConversionResult conversionResult) throws InterruptedException {
    runOrAbort(
        conversionResult.interval,
        () -> {
          try (conversionResult) {
            if (aborted.get()) return;
            if (conversionResult.diff.isPresent()) volume.spool().add(conversionResult.diff.get());
          }
          long gid = conversionResult.interval.end().gid();
          channel.send(Frame.of(new Message.WlogStored(session.number(), gid)));
          volume.recordReceived(session.number(), gid);
        });
  }

  // ---- error handling for both threads

  private interface StageAction {
    void run() throws BackstayException, IOException, InterruptedException;
  }

  private void runOrAbort(LogInterval interval, StageAction stageAction)
      throws InterruptedException {
    try {
      stageAction.run();
    } catch (NoSpaceException e) {
      abort(
          ErrorInfo.of(ErrorCode.NO_SPACE, "the proxy has no space left")
              .attempted("receive the log of %s".formatted(volume.name()))
              .found(e.getMessage())
              .next("free some space on the proxy, or restart the archives that it sends to"));
    } catch (BackstayException e) {
      abort(e.error());
    } catch (IOException | RuntimeException | OutOfMemoryError e) {
      // Running out of memory is not fatal: the next conversation may succeed. This thread must
      // still
      // reply, or the other threads would wait forever.
      LOG.warn("volume {}: {}", volume.name(), e.toString(), e instanceof IOException ? null : e);
      abort(
          ErrorInfo.of(ErrorCode.SERVER_FAILED, "the proxy could not store the log")
              .attempted(
                  "receive the log from %s to %s".formatted(interval.begin(), interval.end()))
              .found(e.toString()));
    }
  }

  /** Sends the reason and ends the conversation. No more intervals are converted or stored. */
  private void abort(ErrorInfo error) throws InterruptedException {
    if (aborted.getAndSet(true)) return;
    try {
      channel.send(Frame.of(new Message.Response(new Reply.Refused(error))));
    } catch (IOException e) {
      LOG.debug("{} left: {}", channel.peer().name(), e.getMessage());
    }
    channel.close();
  }
}

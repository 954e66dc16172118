package io.backstay.archive.files;

import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.SignedContent;
import io.backstay.platform.Env;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.RangePrefetcher;
import io.backstay.transfer.RateLimiter;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The connection to one reader. Nothing more is sent once its token has ended. */
final class DownloadSession implements FileSink {
  private static final Logger LOG = LoggerFactory.getLogger(DownloadSession.class);

  /**
   * Ends a reader that stopped reading, or a program that a hostile file system sent into a loop.
   */
  static final Duration STALL_MAX = Duration.ofMinutes(10);

  /** Long enough for an appliance to boot without KVM. */
  private static final Duration FROZEN_AFTER = Duration.ofMinutes(3);

  /** One token cannot take all readers, open points or images, and so keep an operator out. */
  private static final int PER_TOKEN_MAX = PointMountCache.POINTS_MAX - 2;

  private static final int IMAGES_PER_TOKEN_MAX = FileDownloadService.IMAGES_MAX - 1;

  interface AccessCheck {
    void authorise(Message.OpenFiles open)
        throws BackstayException, IOException, InterruptedException;
  }

  private final Channel channel;
  private final Message.OpenFiles open;
  private final Env env;
  private volatile long sentNanos;
  private volatile boolean isSending;
  private volatile Optional<ErrorInfo> ended = Optional.empty();
  private volatile Runnable onStall = () -> {};

  DownloadSession(Channel channel, Message.OpenFiles open, Env env) {
    this.channel = channel;
    this.open = open;
    this.env = env;
    this.sentNanos = env.nanoTime();
  }

  /** Called regularly by another thread, because the sending thread may be blocked. */
  void checkAccessAndStall(AccessCheck check) throws InterruptedException {
    if (ended.isPresent()) disconnect(); // It has had time to receive the reason.
    if (env.nanoTime() - sentNanos > STALL_MAX.toNanos()) {
      LOG.warn(
          "{} has received nothing of {} for {}", channel.peer().name(), open.volume(), STALL_MAX);
      disconnect();
      onStall.run();
    }
    try {
      check.authorise(open);
    } catch (BackstayException e) {
      ended = Optional.of(e.error());
    } catch (IOException e) {
      ended =
          Optional.of(
              ErrorInfo.of(
                  ErrorCode.UNREACHABLE, "the token cannot be checked: " + e.getMessage()));
    }
  }

  /**
   * @throws IOException if the archive, rather than the recipient, has made no progress for minutes
   */
  void requireProgress() throws IOException {
    if (!isSending && env.nanoTime() - sentNanos > FROZEN_AFTER.toNanos())
      throw new IOException(
          "reading gid %d of %s has made no progress for %d minutes, and is stopped after %d"
              .formatted(
                  open.gid(), open.volume(), FROZEN_AFTER.toMinutes(), STALL_MAX.toMinutes()));
  }

  boolean isImage() {
    return open.mode() == Message.OpenFiles.Mode.IMAGE;
  }

  /**
   * @throws BackstayException {@code busy} if this reader's token already has its share
   */
  void requireQuota(Collection<DownloadSession> others) throws BackstayException {
    List<DownloadSession> same = others.stream().filter(this::hasSameToken).toList();
    if (same.size() >= PER_TOKEN_MAX)
      throw FileDownloadService.busyError("requests with this token", PER_TOKEN_MAX);
    if (isImage() && same.stream().filter(DownloadSession::isImage).count() >= IMAGES_PER_TOKEN_MAX)
      throw FileDownloadService.busyError(
          "downloads of whole points with this token", IMAGES_PER_TOKEN_MAX);
  }

  /** Compares the content, because anybody can derive a second valid signature from the first. */
  private boolean hasSameToken(DownloadSession other) {
    return open.token().isPresent()
        && open.token()
            .map(SignedContent::content)
            .equals(other.open.token().map(SignedContent::content));
  }

  void onStall(Runnable action) {
    onStall = action;
  }

  void disconnect() {
    channel.close();
  }

  void sendImage(long sizeBytes, RangePrefetcher ranges)
      throws BackstayException, IOException, InterruptedException {
    beginEntry(
        new FileEntry("", FileEntry.Kind.FILE, sizeBytes, Optional.empty(), Optional.empty()),
        0600);
    RateLimiter rateLimiter = new RateLimiter(env, open.limit());
    for (Optional<ImageRange> range; (range = ranges.next()).isPresent(); ) {
      if (range.get() instanceof ImageRange.Chunk data) {
        send(new Frame(data.chunk(), data.payload()));
        rateLimiter.acquire(data.chunk().payloadBytes(), () -> ended.isPresent());
      } else {
        writeZeroes(range.get().lengthBytes());
      }
    }
  }

  @Override
  public void beginEntry(FileEntry entry, int mode)
      throws BackstayException, IOException, InterruptedException {
    send(new Message.FileBegin(entry, mode, Optional.empty()));
  }

  @Override
  public void beginHardLink(FileEntry entry, int mode, String inode)
      throws BackstayException, IOException, InterruptedException {
    send(new Message.FileBegin(entry, mode, Optional.of(inode)));
  }

  @Override
  public void write(ByteBuffer bytes) throws BackstayException, IOException, InterruptedException {
    ByteBuffer copy = ByteBuffer.allocate(bytes.remaining()).put(bytes).flip();
    send(new Frame(new Message.FileBytes(), Payload.of(copy, () -> {})));
  }

  @Override
  public void writeZeroes(long lengthBytes)
      throws BackstayException, IOException, InterruptedException {
    send(new Message.FileZeroes(lengthBytes));
  }

  @Override
  public void discardAllAndRestart() throws BackstayException, IOException, InterruptedException {
    send(new Message.FilesRestart());
  }

  /** Sends the last message, and returns the problem. */
  Optional<String> finish(Optional<String> problem)
      throws BackstayException, IOException, InterruptedException {
    send(new Message.FilesEnd(problem));
    return problem;
  }

  void send(Message message) throws BackstayException, IOException, InterruptedException {
    send(Frame.of(message));
  }

  private void send(Frame frame) throws BackstayException, IOException, InterruptedException {
    if (ended.isPresent()) {
      frame.payload().close();
      throw new BackstayException(ended.get());
    }
    isSending = true;
    channel.send(frame);
    sentNanos = env.nanoTime();
    isSending = false;
  }
}

package io.backstay.archive.files;

import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.seam.Time;
import io.backstay.transfer.Pace;
import io.backstay.transfer.Prefetch;
import io.backstay.transfer.Range;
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

/** The connection to one reader. Nothing more is sent once its pass has ended. */
final class Reader implements FileSink {
  private static final Logger LOG = LoggerFactory.getLogger(Reader.class);

  /**
   * Ends a reader that stopped reading, or a program that a hostile file system sent into a loop.
   */
  static final Duration STALL_MAX = Duration.ofMinutes(10);

  /** Long enough for an appliance to boot without KVM. */
  private static final Duration FROZEN_AFTER = Duration.ofMinutes(3);

  /** One pass cannot take all readers, open points or images, and so keep an operator out. */
  private static final int PER_PASS_MAX = OpenPoints.POINTS_MAX - 2;

  private static final int IMAGES_PER_PASS_MAX = FileService.IMAGES_MAX - 1;

  interface Check {
    void authorise(Message.OpenFiles open)
        throws RefusedException, IOException, InterruptedException;
  }

  private final Channel channel;
  private final Message.OpenFiles open;
  private final Time time;
  private volatile long sentNanos;
  private volatile boolean isSending;
  private volatile Optional<Refusal> ended = Optional.empty();
  private volatile Runnable whenStalled = () -> {};

  Reader(Channel channel, Message.OpenFiles open, Time time) {
    this.channel = channel;
    this.open = open;
    this.time = time;
    this.sentNanos = time.nanos();
  }

  /** Called regularly by another thread, because the sending thread may be blocked. */
  void check(Check check) throws InterruptedException {
    if (ended.isPresent()) disconnect(); // It has had time to receive the reason.
    if (time.nanos() - sentNanos > STALL_MAX.toNanos()) {
      LOG.warn(
          "{} has received nothing of {} for {}", channel.peer().name(), open.volume(), STALL_MAX);
      disconnect();
      whenStalled.run();
    }
    try {
      check.authorise(open);
    } catch (RefusedException e) {
      ended = Optional.of(e.refusal());
    } catch (IOException e) {
      ended =
          Optional.of(
              Refusal.of(RefusalCode.UNREACHABLE, "the pass cannot be checked: " + e.getMessage()));
    }
  }

  /**
   * @throws IOException if the archive, rather than the recipient, has made no progress for minutes
   */
  void requireProgress() throws IOException {
    if (!isSending && time.nanos() - sentNanos > FROZEN_AFTER.toNanos())
      throw new IOException(
          "reading gid %d of %s has made no progress for %d minutes, and is stopped after %d"
              .formatted(
                  open.gid(), open.volume(), FROZEN_AFTER.toMinutes(), STALL_MAX.toMinutes()));
  }

  boolean isImage() {
    return open.wanted() == Message.OpenFiles.Wanted.IMAGE;
  }

  /**
   * @throws RefusedException {@code busy} if this reader's pass already has its share
   */
  void requireRoom(Collection<Reader> others) throws RefusedException {
    List<Reader> same = others.stream().filter(this::hasSamePass).toList();
    if (same.size() >= PER_PASS_MAX)
      throw FileService.busy("requests with this pass", PER_PASS_MAX);
    if (isImage() && same.stream().filter(Reader::isImage).count() >= IMAGES_PER_PASS_MAX)
      throw FileService.busy("downloads of whole points with this pass", IMAGES_PER_PASS_MAX);
  }

  /** Compares the content, because anybody can derive a second valid signature from the first. */
  private boolean hasSamePass(Reader other) {
    return open.pass().isPresent()
        && open.pass().map(Signed::content).equals(other.open.pass().map(Signed::content));
  }

  void whenStalled(Runnable action) {
    whenStalled = action;
  }

  void disconnect() {
    channel.close();
  }

  void sendImage(long sizeBytes, Prefetch ranges)
      throws RefusedException, IOException, InterruptedException {
    begin(
        new FileEntry("", FileEntry.Kind.FILE, sizeBytes, Optional.empty(), Optional.empty()),
        0600);
    Pace pace = new Pace(time, open.limit());
    for (Optional<Range> range; (range = ranges.next()).isPresent(); ) {
      if (range.get() instanceof Range.Chunk data) {
        send(new Frame(data.chunk(), data.payload()));
        pace.await(data.chunk().payloadBytes(), () -> ended.isPresent());
      } else {
        zeroes(range.get().lengthBytes());
      }
    }
  }

  @Override
  public void begin(FileEntry entry, int mode)
      throws RefusedException, IOException, InterruptedException {
    send(new Message.FileBegin(entry, mode, Optional.empty()));
  }

  @Override
  public void beginHardLink(FileEntry entry, int mode, String inode)
      throws RefusedException, IOException, InterruptedException {
    send(new Message.FileBegin(entry, mode, Optional.of(inode)));
  }

  @Override
  public void bytes(ByteBuffer bytes) throws RefusedException, IOException, InterruptedException {
    ByteBuffer copy = ByteBuffer.allocate(bytes.remaining()).put(bytes).flip();
    send(new Frame(new Message.FileBytes(), Payload.of(copy, () -> {})));
  }

  @Override
  public void zeroes(long lengthBytes) throws RefusedException, IOException, InterruptedException {
    send(new Message.FileZeroes(lengthBytes));
  }

  @Override
  public void startOver() throws RefusedException, IOException, InterruptedException {
    send(new Message.FilesAgain());
  }

  /** Sends the last message, and returns the problem. */
  Optional<String> end(Optional<String> problem)
      throws RefusedException, IOException, InterruptedException {
    send(new Message.FilesEnd(problem));
    return problem;
  }

  void send(Message message) throws RefusedException, IOException, InterruptedException {
    send(Frame.of(message));
  }

  private void send(Frame frame) throws RefusedException, IOException, InterruptedException {
    if (ended.isPresent()) {
      frame.payload().close();
      throw new RefusedException(ended.get());
    }
    isSending = true;
    channel.send(frame);
    sentNanos = time.nanos();
    isSending = false;
  }
}

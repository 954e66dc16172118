package io.backstay.transfer;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.SignedContent;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;

/**
 * Sends diffs to an archive, one after the other. See {@link Message.OpenWdiffs} for the protocol.
 */
public final class WdiffStreamSender {
  private final Channel channel;
  private final BufferPool pool;
  private final RateLimiter rateLimiter;
  private final BooleanSupplier stopped;

  /**
   * @param stopped whether to stop; checked while waiting for the rate limit
   */
  public WdiffStreamSender(
      Channel channel, BufferPool pool, RateLimiter rateLimiter, BooleanSupplier stopped) {
    this.channel = channel;
    this.pool = pool;
    this.rateLimiter = rateLimiter;
    this.stopped = stopped;
  }

  /**
   * Opens the conversation. Returns the archive's record of the volume if it is newer than ours.
   */
  public static Optional<SignedContent> open(Channel channel, SignedContent record)
      throws BackstayException, IOException, InterruptedException {
    channel.send(Frame.of(new Message.OpenWdiffs(record)));
    return switch (channel.receive().message()) {
      case Message.WdiffsReady(Optional<SignedContent> newer) -> newer;
      case Message.Response(Reply.Refused refused) -> throw new BackstayException(refused.error());
      case Message other ->
          throw new IOException("unexpected reply to an offer of diffs: " + other.description());
    };
  }

  /** Opens the data of a wdiff on demand. */
  public interface WdiffSupplier {
    BlockDevice open() throws IOException;
  }

  /** Offers a diff and sends it if the archive wants it. Returns the archive's last response. */
  public WdiffVerdict offerAndSend(DiffSidecar sidecar, WdiffSupplier wdiffSupplier)
      throws BackstayException, IOException, InterruptedException {
    channel.send(Frame.of(new Message.WdiffOffer(Bytes.of(sidecar.encode()))));
    return sendIfAccepted(List.of(sidecar), _ -> wdiffSupplier);
  }

  /**
   * Like {@link #offerAndSend}, for a {@link Message.WdiffBatchOffer}.
   *
   * @param wdiffs the data for each index of {@code sidecars}
   */
  public WdiffVerdict offerAndSendBatch(
      List<DiffSidecar> sidecars, IntFunction<WdiffSupplier> wdiffs)
      throws BackstayException, IOException, InterruptedException {
    channel.send(
        Frame.of(
            new Message.WdiffBatchOffer(
                sidecars.stream().map(sidecar -> Bytes.of(sidecar.encode())).toList())));
    return sendIfAccepted(sidecars, wdiffs);
  }

  private WdiffVerdict sendIfAccepted(List<DiffSidecar> sidecars, IntFunction<WdiffSupplier> wdiffs)
      throws BackstayException, IOException, InterruptedException {
    DiffSidecar sidecar = sidecars.getLast();
    WdiffVerdict verdict = receiveVerdict(sidecar);
    if (verdict.verdict() != WdiffVerdict.Verdict.ACCEPT) return verdict;
    try {
      for (int i = 0; i < sidecars.size(); i++) send(wdiffs.apply(i), sidecars.get(i).fileBytes());
    } catch (ChannelClosedException e) {
      // If the archive's last message has arrived, it explains why the connection was closed.
    }
    verdict = receiveVerdict(sidecar);
    if (verdict.verdict() == WdiffVerdict.Verdict.ACCEPT)
      throw new IOException("%s was accepted twice".formatted(sidecar.toDiff(true)));
    return verdict;
  }

  private WdiffVerdict receiveVerdict(DiffSidecar sidecar)
      throws BackstayException, IOException, InterruptedException {
    return switch (channel.receive().message()) {
      case WdiffVerdict verdict
          when verdict.session() == sidecar.session().number()
              && verdict.gid() == sidecar.endCut().gid() ->
          verdict;
      case Message.Response(Reply.Refused refused) -> throw new BackstayException(refused.error());
      case Message other ->
          throw new IOException(
              "unexpected reply to %s: %s".formatted(sidecar.toDiff(true), other.description()));
    };
  }

  private void send(WdiffSupplier wdiff, long fileBytes) throws IOException, InterruptedException {
    try (BlockDevice file = wdiff.open()) {
      for (long at = 0; at < fileBytes; ) {
        BufferPool.Lease lease = pool.acquire();
        Payload payload;
        try {
          int length = (int) Math.min(pool.bufferBytes(), fileBytes - at);
          // The file may continue after the wdiff, and direct IO cannot stop in the middle of a
          // block.
          int readBytes = Math.clamp(file.sizeBytes() - at, length, pool.bufferBytes());
          file.read(at, lease.buffer().clear().limit(readBytes));
          payload = Payload.of(lease.buffer().flip().limit(length), lease::close);
        } catch (IOException | RuntimeException e) {
          lease.close();
          throw e;
        }
        long offset = at;
        at += payload.sizeBytes();
        try {
          rateLimiter.acquire(payload.sizeBytes(), stopped);
        } catch (InterruptedException e) {
          payload.close();
          throw e;
        }
        channel.send(new Frame(new Message.WdiffPiece(offset), payload));
      }
    }
  }
}

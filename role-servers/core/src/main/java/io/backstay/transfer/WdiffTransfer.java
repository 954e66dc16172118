package io.backstay.transfer;

import io.backstay.model.Bytes;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.function.BooleanSupplier;

/**
 * Sends diffs to an archive, one after the other. See {@link Message.OpenWdiffs} for the protocol.
 *
 * @param stopped whether to stop; checked while waiting for the rate limit
 */
public record WdiffTransfer(Channel channel, BufferPool pool, Pace pace, BooleanSupplier stopped) {
  /** Opens the data of a wdiff on demand. */
  public interface File {
    BlockDevice open() throws IOException;
  }

  /** Offers a diff and sends it if the archive wants it. Returns the archive's last response. */
  public WdiffVerdict offer(DiffSidecar sidecar, File file)
      throws RefusedException, IOException, InterruptedException {
    channel.send(Frame.of(new Message.WdiffOffer(Bytes.of(sidecar.encode()))));
    WdiffVerdict verdict = verdict(sidecar);
    if (verdict.verdict() != WdiffVerdict.Verdict.ACCEPT) return verdict;
    try {
      send(file, sidecar.fileBytes());
    } catch (ChannelClosedException e) {
      // If the archive's last message has arrived, it explains why the connection was closed.
    }
    verdict = verdict(sidecar);
    if (verdict.verdict() == WdiffVerdict.Verdict.ACCEPT)
      throw new IOException("%s was accepted twice".formatted(sidecar.diff(true)));
    return verdict;
  }

  private WdiffVerdict verdict(DiffSidecar sidecar)
      throws RefusedException, IOException, InterruptedException {
    return switch (channel.receive().message()) {
      case WdiffVerdict verdict
          when verdict.session() == sidecar.session().number()
              && verdict.gid() == sidecar.end().gid() ->
          verdict;
      case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
      case Message other ->
          throw new IOException(
              "unexpected reply to %s: %s".formatted(sidecar.diff(true), other.words()));
    };
  }

  private void send(File wdiff, long fileBytes) throws IOException, InterruptedException {
    try (BlockDevice file = wdiff.open()) {
      for (long at = 0; at < fileBytes; ) {
        BufferPool.Lease lease = pool.take();
        Payload payload;
        try {
          int length = (int) Math.min(pool.bufferBytes(), fileBytes - at);
          file.read(at, lease.buffer().clear().limit(length));
          payload = Payload.of(lease.buffer().flip(), lease::close);
        } catch (IOException | RuntimeException e) {
          lease.close();
          throw e;
        }
        long offset = at;
        at += payload.sizeBytes();
        try {
          pace.await(payload.sizeBytes(), stopped);
        } catch (InterruptedException e) {
          payload.close();
          throw e;
        }
        channel.send(new Frame(new Message.WdiffPiece(offset), payload));
      }
    }
  }
}

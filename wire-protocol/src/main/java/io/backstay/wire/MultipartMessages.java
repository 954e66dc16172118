package io.backstay.wire;

import io.backstay.model.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;

/**
 * Requests and replies that grow with the number of volumes, such as the catalog's records. A
 * message that does not fit into a frame is sent as a sequence of {@link Message.Fragment}s.
 */
public final class MultipartMessages {
  /** A catalog with {@link CatalogView#VOLUMES_MAX} volumes uses under half of this limit. */
  public static final int BYTES_MAX = 16 << 20;

  private static final int PART_BYTES = FrameCodec.HEAD_BYTES_MAX / 2;

  private MultipartMessages() {}

  /** Whether the reply to this command may be a long message. */
  public static boolean allowsMultipartReply(Command command) {
    return switch (command) {
      case Command.ListVolumes list -> list.volume().isEmpty();
      case Command.ReadCatalog _,
          Command.ReadCatalogCopy _,
          Command.ListTokens _,
          VmCommand.ListVms _,
          VmCommand.ListCaptures _,
          Command.ListOpenRuns _,
          Command.OutlinePointCoverage _,
          Command.ForConsole _,
          Command.ListOperations _,
          Command.QueryPaths _ ->
          true;
      default -> false;
    };
  }

  /**
   * @throws IllegalArgumentException if the message exceeds {@link #BYTES_MAX}; nothing was sent
   */
  public static void send(Channel channel, Message message)
      throws IOException, InterruptedException {
    try {
      channel.send(Frame.of(message));
    } catch (FrameCodec.HeadTooLargeException e) {
      sendParts(channel, Cbor.write(message));
    }
  }

  private static void sendParts(Channel channel, byte[] whole)
      throws IOException, InterruptedException {
    if (whole.length > BYTES_MAX)
      throw new IllegalArgumentException(
          "a message has %d bytes, but the limit is %d".formatted(whole.length, BYTES_MAX));
    for (int from = 0; from < whole.length; from += PART_BYTES) {
      int to = Math.min(whole.length, from + PART_BYTES);
      Bytes part = Bytes.of(Arrays.copyOfRange(whole, from, to));
      channel.send(Frame.of(new Message.Fragment(part, to == whole.length)));
    }
  }

  /**
   * Receives the remaining parts and returns the whole message. This takes a lot of memory, so call
   * it only if a long message is expected from this peer.
   */
  public static Message reassemble(Channel channel, Message.Fragment first)
      throws IOException, InterruptedException {
    ByteArrayOutputStream whole = new ByteArrayOutputStream();
    for (Message.Fragment fragment = first; ; fragment = receivePart(channel)) {
      if (fragment.bytes().size() > BYTES_MAX - whole.size())
        throw new MalformedFrameException("a message exceeds %d bytes".formatted(BYTES_MAX));
      whole.writeBytes(fragment.bytes().toArray());
      if (fragment.last()) return Cbor.read(whole.toByteArray(), Message.class);
    }
  }

  private static Message.Fragment receivePart(Channel channel)
      throws IOException, InterruptedException {
    Frame frame = channel.receive();
    frame.payload().close();
    if (frame.message() instanceof Message.Fragment fragment) return fragment;
    throw new MalformedFrameException(
        "a %s arrived in the middle of another message"
            .formatted(frame.message().getClass().getSimpleName()));
  }
}

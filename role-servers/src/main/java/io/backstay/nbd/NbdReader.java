package io.backstay.nbd;

import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Reads an export's data and its status in one metadata context, one request at a time. */
final class NbdReader implements AutoCloseable {

  /** Maximum number of extents in the reply to one status request. Servers send far fewer. */
  private static final int EXTENTS_MAX = 1 << 20;

  /** A range of the export, with its flags in the metadata context. */
  record Extent(long offset, long lengthBytes, int flags) {
    long end() {
      return offset + lengthBytes;
    }
  }

  private final NbdSocket socket;
  private final boolean hasContext;
  private final long sizeBytes;
  private long cookie;

  private NbdReader(NbdSocket socket, boolean hasContext, long sizeBytes) {
    this.socket = socket;
    this.hasContext = hasContext;
    this.sizeBytes = sizeBytes;
  }

  static NbdReader connect(SocketAddress address, String export, String context)
      throws IOException {
    NbdSocket socket = NbdSocket.connect(address);
    try {
      socket.greet(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES);
      socket.send(NbdSocket.option(NbdProtocol.OPT_STRUCTURED_REPLY, new byte[0]));
      if (reply(socket) != NbdProtocol.REP_ACK) throw new IOException("no structured replies");
      socket.send(NbdSocket.option(NbdProtocol.OPT_SET_META_CONTEXT, query(export, context)));
      int answer = reply(socket);
      boolean hasContext = answer == NbdProtocol.REP_META_CONTEXT;
      if (hasContext) answer = reply(socket);
      if (answer != NbdProtocol.REP_ACK)
        throw new IOException("there is no export '%s'".formatted(export));
      return new NbdReader(socket, hasContext, NegotiatedExport.open(socket, export).sizeBytes());
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  private static int reply(NbdSocket socket) throws IOException {
    ByteBuffer head = socket.receive(NbdProtocol.OPTION_REPLY_BYTES);
    if (head.getLong(0) != NbdProtocol.OPTION_REPLY_MAGIC)
      throw new IOException("not an NBD reply");
    socket.receive(limited(head.getInt(16)));
    return head.getInt(12);
  }

  private static byte[] query(String export, String context) {
    byte[] name = export.getBytes(StandardCharsets.UTF_8);
    byte[] wanted = context.getBytes(StandardCharsets.UTF_8);
    return ByteBuffer.allocate(12 + name.length + wanted.length)
        .putInt(name.length)
        .put(name)
        .putInt(1)
        .putInt(wanted.length)
        .put(wanted)
        .array();
  }

  private static int limited(int bytes) throws IOException {
    if (bytes < 0 || bytes > EXTENTS_MAX * 2 * Integer.BYTES)
      throw new IOException(
          "the NBD server announced an invalid length of %d bytes".formatted(bytes));
    return bytes;
  }

  long sizeBytes() {
    return sizeBytes;
  }

  /** Whether the server supports the metadata context. If not, status cannot be requested. */
  boolean hasContext() {
    return hasContext;
  }

  /** Fills the buffer from its position to its limit. */
  void read(long offset, ByteBuffer into) throws IOException {
    int start = into.position();
    int length = into.remaining();
    request(NbdProtocol.READ, offset, length);
    for (boolean more = true; more; ) {
      Chunk chunk = chunk();
      more = !chunk.isLast();
      if (chunk.type() == 0) continue;
      long at = socket.receive(Long.BYTES).getLong() - offset;
      boolean isHole = chunk.type() == NbdProtocol.CHUNK_OFFSET_HOLE;
      int bytes = isHole ? socket.receive(Integer.BYTES).getInt() : chunk.bytes() - Long.BYTES;
      if (at < 0 || bytes < 0 || at + bytes > length)
        throw new IOException("the NBD server returned a different range than requested");
      ByteBuffer part = into.slice(start + (int) at, bytes);
      if (isHole) part.put(new byte[bytes]);
      else socket.receive(part);
    }
    into.position(start + length);
  }

  /** The extents starting at {@code offset}: at least one, but possibly not all. */
  List<Extent> extents(long offset, long lengthBytes) throws IOException {
    request(NbdProtocol.BLOCK_STATUS, offset, lengthBytes);
    List<Extent> extents = new ArrayList<>();
    for (boolean more = true; more; ) {
      Chunk chunk = chunk();
      more = !chunk.isLast();
      if (chunk.type() != NbdProtocol.CHUNK_BLOCK_STATUS) continue;
      ByteBuffer status = socket.receive(limited(chunk.bytes())).position(Integer.BYTES);
      for (long at = offset; status.remaining() >= 2 * Integer.BYTES; ) {
        extents.add(new Extent(at, Integer.toUnsignedLong(status.getInt()), status.getInt()));
        at = extents.getLast().end();
      }
    }
    if (extents.isEmpty() || extents.getFirst().lengthBytes() == 0)
      throw new IOException("the NBD server returned nothing for offset " + offset);
    return extents;
  }

  private void request(int command, long offset, long length) throws IOException {
    socket.send(
        NbdSocket.putRequest(
            ByteBuffer.allocate(NbdProtocol.REQUEST_BYTES), command, 0, ++cookie, offset, length));
  }

  private record Chunk(boolean isLast, int type, int bytes) {}

  private Chunk chunk() throws IOException {
    ByteBuffer head = socket.receive(NbdProtocol.SIMPLE_BYTES);
    if (head.getInt(0) == NbdProtocol.SIMPLE_MAGIC)
      throw new IOException("the NBD server returned error " + head.getInt(4));
    if (head.getInt(0) != NbdProtocol.CHUNK_MAGIC || head.getLong(8) != cookie)
      throw new IOException("not an NBD reply: magic %08x".formatted(head.getInt(0)));
    int bytes = socket.receive(Integer.BYTES).getInt();
    int type = Short.toUnsignedInt(head.getShort(6));
    if (type >= 1 << 15)
      throw new IOException(
          "the NBD server returned error " + socket.receive(limited(bytes)).getInt());
    return new Chunk((head.getShort(4) & NbdProtocol.CHUNK_DONE) != 0, type, bytes);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}

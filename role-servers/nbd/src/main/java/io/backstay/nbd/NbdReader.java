package io.backstay.nbd;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads an export's data and its status in one metadata context, one request at a time.
 *
 * <p><b>Every reply fits into the socket's buffer</b> (rule V5). When a backup job ends, QEMU stops
 * its guest until all replies are sent, so a larger one would hang the guest if this process were
 * frozen.
 */
final class NbdReader implements AutoCloseable {
  /** Linux's default buffer for a Unix socket is 208 KiB, which includes its own overhead. */
  private static final int REPLY_BYTES_MAX = 128 << 10;

  /** The size of one extent in a reply. */
  private static final int EXTENT_BYTES = 2 * Integer.BYTES;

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

  static NbdReader connect(NbdEndpoint server, String export, String context) throws IOException {
    return server.connect(socket -> negotiate(new NbdSocket(socket), export, context));
  }

  private static NbdReader negotiate(NbdSocket socket, String export, String context)
      throws IOException {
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
    if (bytes < 0 || bytes > EXTENTS_MAX * EXTENT_BYTES)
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
    for (long at = offset; into.hasRemaining(); at += REPLY_BYTES_MAX)
      read(at, into, Math.min(into.remaining(), REPLY_BYTES_MAX));
  }

  private void read(long offset, ByteBuffer into, int length) throws IOException {
    int start = into.position();
    request(NbdProtocol.READ, 0, offset, length);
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

  /** The extent that starts at {@code offset}, or its first part. */
  Extent extent(long offset, long lengthBytes) throws IOException {
    request(NbdProtocol.BLOCK_STATUS, NbdProtocol.FLAG_REQ_ONE, offset, lengthBytes);
    return receiveExtents(offset).getFirst();
  }

  /**
   * The extents starting at {@code offset}: at least one, but possibly not all.
   *
   * @param granularityBytes the smallest possible extent, which determines the largest reply
   */
  List<Extent> extents(long offset, int granularityBytes) throws IOException {
    long lengthMax = (long) granularityBytes * (REPLY_BYTES_MAX / EXTENT_BYTES);
    request(NbdProtocol.BLOCK_STATUS, 0, offset, Math.min(sizeBytes - offset, lengthMax));
    return receiveExtents(offset);
  }

  private List<Extent> receiveExtents(long offset) throws IOException {
    List<Extent> extents = new ArrayList<>();
    for (boolean more = true; more; ) {
      Chunk chunk = chunk();
      more = !chunk.isLast();
      if (chunk.type() != NbdProtocol.CHUNK_BLOCK_STATUS) continue;
      ByteBuffer status = socket.receive(limited(chunk.bytes())).position(Integer.BYTES);
      for (long at = offset; status.remaining() >= EXTENT_BYTES; ) {
        extents.add(new Extent(at, Integer.toUnsignedLong(status.getInt()), status.getInt()));
        at = extents.getLast().end();
      }
    }
    if (extents.isEmpty() || extents.getFirst().lengthBytes() == 0)
      throw new IOException("the NBD server returned nothing for offset " + offset);
    return extents;
  }

  private void request(int command, int flags, long offset, long length) throws IOException {
    socket.send(
        NbdSocket.putRequest(
            ByteBuffer.allocate(NbdProtocol.REQUEST_BYTES),
            command,
            flags,
            ++cookie,
            offset,
            length));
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

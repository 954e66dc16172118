package io.backstay.nbd;

import java.io.IOException;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * An NBD client that uses structured replies. Backups read an export's data and its status in one
 * metadata context, one request at a time. Demos, drills and the training of the AOT cache send
 * bursts of requests.
 *
 * <p><b>Every reply to a backup fits into the socket's buffer</b>. When a backup job ends, QEMU
 * stops its guest until all replies are sent, so a larger one would hang the guest if this process
 * were frozen.
 */
public final class NbdClient implements AutoCloseable {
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
  private final boolean supportsMetaContext;
  private final long sizeBytes;
  private long cookie;

  private NbdClient(NbdSocket socket, boolean supportsMetaContext, long sizeBytes) {
    this.socket = socket;
    this.supportsMetaContext = supportsMetaContext;
    this.sizeBytes = sizeBytes;
  }

  /** Extracts the Unix socket from a URI printed by {@code volume show}. */
  public static UnixDomainSocketAddress parseSocketAddress(String nbdUri) {
    return UnixDomainSocketAddress.of(URI.create(nbdUri).getQuery().substring("socket=".length()));
  }

  /** Extracts the export name from a URI printed by {@code volume show}. */
  public static String parseExportName(String nbdUri) {
    return URI.create(nbdUri).getPath().substring(1);
  }

  /** Connects to a URI printed by {@code volume show}, without a metadata context. */
  public static NbdClient connect(String nbdUri) throws IOException {
    NbdSocket socket = NbdSocket.connect(parseSocketAddress(nbdUri));
    try {
      handshake(socket);
      return new NbdClient(
          socket, false, NegotiatedExport.open(socket, parseExportName(nbdUri)).sizeBytes());
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  static NbdClient connect(NbdConnector server, String export, String context) throws IOException {
    return server.connect(socket -> negotiate(new NbdSocket(socket), export, context));
  }

  private static NbdClient negotiate(NbdSocket socket, String export, String context)
      throws IOException {
    handshake(socket);
    socket.send(NbdSocket.encodeOption(NbdProtocol.OPT_SET_META_CONTEXT, query(export, context)));
    int answer = reply(socket);
    boolean supportsMetaContext = answer == NbdProtocol.REP_META_CONTEXT;
    if (supportsMetaContext) answer = reply(socket);
    if (answer != NbdProtocol.REP_ACK)
      throw new IOException("there is no export '%s'".formatted(export));
    return new NbdClient(
        socket, supportsMetaContext, NegotiatedExport.open(socket, export).sizeBytes());
  }

  private static void handshake(NbdSocket socket) throws IOException {
    socket.exchangeGreeting(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES);
    socket.send(NbdSocket.encodeOption(NbdProtocol.OPT_STRUCTURED_REPLY, new byte[0]));
    if (reply(socket) != NbdProtocol.REP_ACK) throw new IOException("no structured replies");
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
  boolean supportsMetaContext() {
    return supportsMetaContext;
  }

  /** Fills the buffer from its position to its limit. */
  void read(long offset, ByteBuffer into) throws IOException {
    for (long at = offset; into.hasRemaining(); at += REPLY_BYTES_MAX)
      read(at, into, Math.min(into.remaining(), REPLY_BYTES_MAX));
  }

  private void read(long offset, ByteBuffer into, int length) throws IOException {
    int start = into.position();
    sendRequest(NbdProtocol.READ, 0, offset, length);
    for (boolean more = true; more; ) {
      ReplyChunk chunk = chunk();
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
    sendRequest(NbdProtocol.BLOCK_STATUS, NbdProtocol.FLAG_REQ_ONE, offset, lengthBytes);
    return receiveExtents(offset).getFirst();
  }

  /**
   * The extents starting at {@code offset}: at least one, but possibly not all.
   *
   * @param granularityBytes the smallest possible extent, which determines the largest reply
   */
  List<Extent> extents(long offset, int granularityBytes) throws IOException {
    long lengthMax = (long) granularityBytes * (REPLY_BYTES_MAX / EXTENT_BYTES);
    sendRequest(NbdProtocol.BLOCK_STATUS, 0, offset, Math.min(sizeBytes - offset, lengthMax));
    return receiveExtents(offset);
  }

  private List<Extent> receiveExtents(long offset) throws IOException {
    List<Extent> extents = new ArrayList<>();
    for (boolean more = true; more; ) {
      ReplyChunk chunk = chunk();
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

  /** Writes the same data to several offsets. All writes are acknowledged when this returns. */
  public void write(byte[] bytes, long... offsets) throws IOException {
    burst(NbdProtocol.WRITE, bytes.length, bytes, offsets);
  }

  /** Reads the given number of bytes at each offset, only to exercise the server. */
  public void readAndDiscard(int bytes, long... offsets) throws IOException {
    burst(NbdProtocol.READ, bytes, new byte[0], offsets);
  }

  /** Zeroes the range. */
  public void trim(long offset, int bytes) throws IOException {
    burst(NbdProtocol.TRIM, bytes, new byte[0], offset);
  }

  public void flush() throws IOException {
    burst(NbdProtocol.FLUSH, 0, new byte[0], 0);
  }

  /** Sends one request for each offset, then waits for all replies, in any order. */
  private void burst(int command, int length, byte[] payload, long... offsets) throws IOException {
    ByteBuffer requests =
        ByteBuffer.allocate(offsets.length * (NbdProtocol.REQUEST_BYTES + payload.length));
    for (long offset : offsets)
      NbdSocket.putRequest(requests, command, 0, ++cookie, offset, length).put(payload);
    socket.send(requests);
    for (int pending = offsets.length; pending > 0; ) {
      ByteBuffer head = socket.receive(NbdProtocol.SIMPLE_BYTES);
      if (head.getInt(0) == NbdProtocol.SIMPLE_MAGIC && head.getInt(4) == 0) pending--;
      else {
        ReplyChunk chunk = chunk(head);
        socket.receive(limited(chunk.bytes()));
        if (chunk.isLast()) pending--;
      }
    }
  }

  private void sendRequest(int command, int flags, long offset, long length) throws IOException {
    socket.send(
        NbdSocket.putRequest(
            ByteBuffer.allocate(NbdProtocol.REQUEST_BYTES),
            command,
            flags,
            ++cookie,
            offset,
            length));
  }

  private record ReplyChunk(boolean isLast, int type, int bytes) {}

  /** The next chunk of the reply to the only outstanding request. */
  private ReplyChunk chunk() throws IOException {
    ByteBuffer head = socket.receive(NbdProtocol.SIMPLE_BYTES);
    if (head.getInt(0) == NbdProtocol.CHUNK_MAGIC && head.getLong(8) != cookie)
      throw new IOException("the NBD server replied to a different request");
    return chunk(head);
  }

  private ReplyChunk chunk(ByteBuffer head) throws IOException {
    if (head.getInt(0) == NbdProtocol.SIMPLE_MAGIC)
      throw new IOException("the NBD server returned error " + head.getInt(4));
    if (head.getInt(0) != NbdProtocol.CHUNK_MAGIC)
      throw new IOException("not an NBD reply: magic %08x".formatted(head.getInt(0)));
    int bytes = socket.receive(Integer.BYTES).getInt();
    int type = Short.toUnsignedInt(head.getShort(6));
    if (type >= 1 << 15)
      throw new IOException(
          "the NBD server returned error " + socket.receive(limited(bytes)).getInt());
    return new ReplyChunk((head.getShort(4) & NbdProtocol.CHUNK_DONE) != 0, type, bytes);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}

package io.backstay.nbd;

import java.io.IOException;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;

/**
 * A simple NBD client that sends bursts of requests. It asks for structured replies, as real
 * clients do. It generates writes for demos and drills, and trains the AOT cache of a new build.
 */
public final class NbdClient implements AutoCloseable {
  private final NbdSocket socket;
  private long cookie;

  private NbdClient(NbdSocket socket) {
    this.socket = socket;
  }

  /** Extracts the Unix socket from a URI printed by {@code volume show}. */
  public static UnixDomainSocketAddress address(String nbdUri) {
    return UnixDomainSocketAddress.of(URI.create(nbdUri).getQuery().substring("socket=".length()));
  }

  /** Extracts the export name from such a URI. */
  public static String exportName(String nbdUri) {
    return URI.create(nbdUri).getPath().substring(1);
  }

  /** Connects to the volume at such a URI. Returns when requests can be sent. */
  public static NbdClient connect(String nbdUri) throws IOException {
    NbdClient client = new NbdClient(NbdSocket.connect(address(nbdUri)));
    try {
      client.negotiate(exportName(nbdUri));
      return client;
    } catch (IOException e) {
      client.close();
      throw e;
    }
  }

  private void negotiate(String export) throws IOException {
    socket.greet(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES);
    socket.send(NbdSocket.option(NbdProtocol.OPT_STRUCTURED_REPLY, new byte[0]));
    ByteBuffer reply = socket.receive(NbdProtocol.OPTION_REPLY_BYTES);
    if (reply.getInt(12) != NbdProtocol.REP_ACK) throw new IOException("no structured replies");
    NegotiatedExport.open(socket, export);
  }

  /** Writes the same data to several offsets. All writes are acknowledged when this returns. */
  public void write(byte[] bytes, long... offsets) throws IOException {
    ByteBuffer all =
        ByteBuffer.allocate(offsets.length * (NbdProtocol.REQUEST_BYTES + bytes.length));
    for (long offset : offsets) put(all, NbdProtocol.WRITE, offset, bytes.length).put(bytes);
    socket.send(all);
    for (int i = 0; i < offsets.length; i++) answer();
  }

  /** Reads the given number of bytes at each offset. */
  public void read(int bytes, long... offsets) throws IOException {
    ByteBuffer all = ByteBuffer.allocate(offsets.length * NbdProtocol.REQUEST_BYTES);
    for (long offset : offsets) put(all, NbdProtocol.READ, offset, bytes);
    socket.send(all);
    for (int i = 0; i < offsets.length; i++) answer();
  }

  /** Zeroes the range. */
  public void trim(long offset, int bytes) throws IOException {
    request(NbdProtocol.TRIM, offset, bytes);
  }

  public void flush() throws IOException {
    request(NbdProtocol.FLUSH, 0, 0);
  }

  private void request(int command, long offset, int bytes) throws IOException {
    socket.send(put(ByteBuffer.allocate(NbdProtocol.REQUEST_BYTES), command, offset, bytes));
    answer();
  }

  private ByteBuffer put(ByteBuffer into, int command, long offset, int length) {
    return NbdSocket.putRequest(into, command, 0, ++cookie, offset, length);
  }

  /** Receives the next reply, whichever request it belongs to. */
  private void answer() throws IOException {
    ByteBuffer head = socket.receive(NbdProtocol.SIMPLE_BYTES);
    int error = 0;
    if (head.getInt(0) == NbdProtocol.CHUNK_MAGIC) {
      ByteBuffer rest = socket.receive(socket.receive(4).getInt());
      if (head.getShort(6) < 0) error = rest.getInt();
    } else if (head.getInt(0) == NbdProtocol.SIMPLE_MAGIC) {
      error = head.getInt(4);
    } else {
      throw new IOException("not an NBD reply: magic %08x".formatted(head.getInt(0)));
    }
    if (error != 0) throw new IOException("the NBD server returned error " + error);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}

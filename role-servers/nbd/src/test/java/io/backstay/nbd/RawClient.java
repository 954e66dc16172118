package io.backstay.nbd;

import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** An NBD client that sends individual messages, so that a test can also send invalid ones. */
public final class RawClient implements AutoCloseable {
  private final NbdSocket socket;
  boolean structured;

  /** A reply to an option. */
  record OptionReply(int option, int type, byte[] data) {
    ByteBuffer bytes() {
      return ByteBuffer.wrap(data);
    }

    String text() {
      return new String(data, StandardCharsets.UTF_8);
    }
  }

  /** An answer to a request: one chunk, or a simple reply. */
  record Response(long cookie, int error, byte[] data) {}

  private RawClient(NbdSocket socket) {
    this.socket = socket;
  }

  /** Connects without exchanging any message. */
  static RawClient connect(SocketAddress address) throws IOException {
    return new RawClient(NbdSocket.connect(address));
  }

  /** Connects and exchanges flags. */
  static RawClient connectAndGreet(SocketAddress address) throws IOException {
    RawClient client = connect(address);
    client.greet(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES);
    return client;
  }

  /** Ready for requests, with simple replies. */
  public static RawClient openSimple(String export, SocketAddress address) throws IOException {
    RawClient client = connectAndGreet(address);
    client.go(export);
    return client;
  }

  /** Ready for requests, with structured replies and base:allocation. */
  static RawClient openStructured(String export, SocketAddress address) throws IOException {
    RawClient client = connectAndGreet(address);
    client.structured = true;
    client.sendOption(NbdProtocol.OPT_STRUCTURED_REPLY);
    client.sendOption(
        NbdProtocol.OPT_SET_META_CONTEXT, metaContextPayload(export, NbdProtocol.BASE_ALLOCATION));
    client.go(export);
    return client;
  }

  void greet(int flags) throws IOException {
    socket.exchangeGreeting(flags);
  }

  // ---- options

  static byte[] name(String export) {
    byte[] bytes = export.getBytes(StandardCharsets.UTF_8);
    return ByteBuffer.allocate(4 + bytes.length).putInt(bytes.length).put(bytes).array();
  }

  /** The data of INFO and GO. */
  static byte[] infoPayload(String export, int... kinds) {
    byte[] name = name(export);
    ByteBuffer wish = ByteBuffer.allocate(name.length + 2 + 2 * kinds.length).put(name);
    wish.putShort((short) kinds.length);
    for (int kind : kinds) wish.putShort((short) kind);
    return wish.array();
  }

  /** The data of LIST_META_CONTEXT and SET_META_CONTEXT. */
  static byte[] metaContextPayload(String export, String... contexts) {
    ByteBuffer query = ByteBuffer.allocate(8192).put(name(export)).putInt(contexts.length);
    for (String context : contexts) query.put(name(context));
    byte[] bytes = new byte[query.flip().remaining()];
    query.get(bytes);
    return bytes;
  }

  /** The replies, including the last one. */
  List<OptionReply> sendOption(int option, byte... data) throws IOException {
    send(NbdSocket.encodeOption(option, data));
    List<OptionReply> replies = new ArrayList<>();
    do {
      replies.add(readOptionReply());
    } while (replies.getLast().type() != NbdProtocol.REP_ACK && replies.getLast().type() > 0);
    return replies;
  }

  OptionReply readOptionReply() throws IOException {
    ByteBuffer head = read(NbdProtocol.OPTION_REPLY_BYTES);
    if (head.getLong() != NbdProtocol.OPTION_REPLY_MAGIC) throw new IOException("no reply");
    int option = head.getInt();
    int type = head.getInt();
    return new OptionReply(option, type, read(head.getInt()).array());
  }

  void go(String export) throws IOException {
    OptionReply last = sendOption(NbdProtocol.OPT_GO, infoPayload(export)).getLast();
    if (last.type() != NbdProtocol.REP_ACK) throw new IOException("no GO: " + last.text());
  }

  // ---- requests

  static ByteBuffer requestBytes(int command, int flags, long cookie, long offset, long length) {
    ByteBuffer request = ByteBuffer.allocate(NbdProtocol.REQUEST_BYTES);
    return NbdSocket.putRequest(request, command, flags, cookie, offset, length);
  }

  void request(int command, int flags, long cookie, long offset, long length) throws IOException {
    send(requestBytes(command, flags, cookie, offset, length));
  }

  void write(int flags, long cookie, long offset, byte[] bytes) throws IOException {
    ByteBuffer head = requestBytes(NbdProtocol.WRITE, flags, cookie, offset, bytes.length).flip();
    send(ByteBuffer.allocate(head.remaining() + bytes.length).put(head).put(bytes));
  }

  /** The answer to a read of this size. Use 0 for all other requests. */
  Response readResponse(int bytes) throws IOException {
    return structured ? structuredAnswer() : simpleAnswer(bytes);
  }

  private Response simpleAnswer(int bytes) throws IOException {
    ByteBuffer head = read(16);
    if (head.getInt() != NbdProtocol.SIMPLE_MAGIC) throw new IOException("no simple reply");
    int error = head.getInt();
    return new Response(head.getLong(), error, read(error == 0 ? bytes : 0).array());
  }

  private Response structuredAnswer() throws IOException {
    ByteBuffer head = read(16);
    int magic = head.getInt();
    if (magic == NbdProtocol.SIMPLE_MAGIC) {
      int error = head.getInt();
      return new Response(head.getLong(), error, new byte[0]);
    }
    if (magic != NbdProtocol.CHUNK_MAGIC || head.getShort() != NbdProtocol.CHUNK_DONE) {
      throw new IOException("not the only chunk");
    }
    int type = head.getShort() & 0xffff;
    long cookie = head.getLong();
    ByteBuffer body = read(read(4).getInt());
    boolean error = type == NbdProtocol.CHUNK_ERROR;
    if (type == NbdProtocol.CHUNK_OFFSET_DATA) body.getLong();
    int errno = error ? body.getInt() : 0;
    byte[] rest = new byte[body.remaining()];
    body.get(rest);
    return new Response(cookie, errno, rest);
  }

  public byte[] read(long offset, int bytes) throws IOException {
    request(NbdProtocol.READ, 0, 1, offset, bytes);
    Response response = readResponse(bytes);
    if (response.error() != 0) throw new IOException("errno " + response.error());
    return response.data();
  }

  /** Writes and waits for the answer. */
  public void writeAndWait(long offset, byte[] bytes) throws IOException {
    write(0, 2, offset, bytes);
    Response response = readResponse(0);
    if (response.error() != 0) throw new IOException("errno " + response.error());
  }

  /** Trims the range. */
  public void discard(long offset, int bytes) throws IOException {
    done(NbdProtocol.TRIM, offset, bytes);
  }

  public void flush() throws IOException {
    done(NbdProtocol.FLUSH, 0, 0);
  }

  private void done(int command, long offset, int bytes) throws IOException {
    request(command, 0, 3, offset, bytes);
    Response response = readResponse(0);
    if (response.error() != 0) throw new IOException("errno " + response.error());
  }

  // ---- bytes

  /** Sends the data of a filled buffer, from its beginning. */
  void send(ByteBuffer filled) throws IOException {
    socket.send(filled);
  }

  ByteBuffer read(int bytes) throws IOException {
    return socket.receive(bytes);
  }

  /** Waits until the server closes the connection. Returns false if it sends data instead. */
  boolean isClosed() {
    return socket.awaitClosed();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}

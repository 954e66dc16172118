package io.backstay.nbd;

import java.io.EOFException;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ByteChannel;
import java.nio.channels.SocketChannel;

/** The client side of an NBD connection. Sends whole messages and reads a given number of bytes. */
final class NbdSocket implements AutoCloseable {
  private static final int GREETING_BYTES = 18;

  private final ByteChannel socket;

  NbdSocket(ByteChannel socket) {
    this.socket = socket;
  }

  static NbdSocket connect(SocketAddress address) throws IOException {
    return new NbdSocket(SocketChannel.open(address));
  }

  /** Receives the server's greeting and sends the client's flags. */
  void exchangeGreeting(int flags) throws IOException {
    ByteBuffer greeting = receive(GREETING_BYTES);
    if (greeting.getLong() != NbdProtocol.GREETING_MAGIC
        || greeting.getLong() != NbdProtocol.OPTION_MAGIC)
      throw new IOException("not an NBD greeting");
    send(ByteBuffer.allocate(4).putInt(flags));
  }

  /** Builds an option message. The caller must flip the returned buffer. */
  static ByteBuffer encodeOption(int option, byte[] data) {
    return ByteBuffer.allocate(NbdProtocol.OPTION_BYTES + data.length)
        .putLong(NbdProtocol.OPTION_MAGIC)
        .putInt(option)
        .putInt(data.length)
        .put(data);
  }

  /** Adds a request header to the buffer, and returns the buffer. A write's data must follow. */
  static ByteBuffer putRequest(
      ByteBuffer into, int command, int flags, long cookie, long offset, long length) {
    return into.putInt(NbdProtocol.REQUEST_MAGIC)
        .putShort((short) flags)
        .putShort((short) command)
        .putLong(cookie)
        .putLong(offset)
        .putInt((int) length);
  }

  /** Sends the contents of a filled buffer, starting at position 0. */
  void send(ByteBuffer filled) throws IOException {
    filled.flip();
    while (filled.hasRemaining()) socket.write(filled);
  }

  /** Reads exactly this many bytes. The returned buffer is ready for reading. */
  ByteBuffer receive(int bytes) throws IOException {
    ByteBuffer into = ByteBuffer.allocate(bytes);
    receive(into);
    return into.flip();
  }

  /** Waits until the buffer is full. */
  void receive(ByteBuffer into) throws IOException {
    while (into.hasRemaining()) {
      if (socket.read(into) < 0) throw new EOFException("the server closed the connection");
    }
  }

  /** Waits until the server closes the connection. Returns false if it sends data instead. */
  boolean awaitClosed() {
    try {
      return socket.read(ByteBuffer.allocate(1)) < 0;
    } catch (IOException reset) {
      return true;
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}

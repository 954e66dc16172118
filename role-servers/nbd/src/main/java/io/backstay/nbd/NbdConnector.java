package io.backstay.nbd;

import java.io.IOException;
import java.net.SocketAddress;
import java.nio.channels.SocketChannel;

/** An NBD server. An implementation may supervise the handshakes with it. */
public interface NbdConnector {
  /** Negotiates an export on a connected socket. */
  interface HandshakeAction<T> {
    T run(SocketChannel socket) throws IOException;
  }

  /** Connects and runs the handshake. If that fails, the socket is closed. */
  <T> T connect(HandshakeAction<T> handshake) throws IOException;

  static NbdConnector of(SocketAddress address) {
    return new NbdConnector() {
      @Override
      public <T> T connect(HandshakeAction<T> handshake) throws IOException {
        SocketChannel socket = SocketChannel.open(address);
        try {
          return handshake.run(socket);
        } catch (IOException e) {
          socket.close();
          throw e;
        }
      }

      @Override
      public String toString() {
        return address.toString();
      }
    };
  }
}

package io.backstay.nbd;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ByteChannel;
import java.nio.charset.StandardCharsets;

/**
 * The result of the handshake that user space performs for the kernel's NBD driver.
 *
 * @param flags NBD transmission flags
 */
public record NegotiatedExport(long sizeBytes, int flags) {
  /** Opens an export on a new connection. Afterwards, the connection is ready for requests. */
  public static NegotiatedExport negotiate(ByteChannel connection, String export)
      throws IOException {
    NbdSocket socket = new NbdSocket(connection);
    socket.exchangeGreeting(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES);
    return open(socket, export);
  }

  /** The last step of a handshake. The server closes the connection if it refuses the name. */
  static NegotiatedExport open(NbdSocket socket, String export) throws IOException {
    socket.send(
        NbdSocket.encodeOption(
            NbdProtocol.OPT_EXPORT_NAME, export.getBytes(StandardCharsets.UTF_8)));
    ByteBuffer reply = socket.receive(Long.BYTES + Short.BYTES);
    return new NegotiatedExport(reply.getLong(), Short.toUnsignedInt(reply.getShort()));
  }
}

package io.backstay.device;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;

/**
 * One request of the generic netlink protocol, as described in netlink(7). Numbers are in the
 * host's byte order.
 *
 * <pre>
 *    0  u32 length      4  u16 family      6  u16 flags      8  u32 sequence     12  u32 port
 *   16  u8 command     17  u8 version     18  reserved
 *   20  attributes: u16 length including these 4 bytes, u16 type, value, padding to 4 bytes
 * </pre>
 */
final class NetlinkRequest {
  private static final int PAYLOAD_AT = 16;
  private static final int ATTRIBUTES_AT = 20;
  private static final int ATTRIBUTE_HEADER_BYTES = 4;
  private static final int MESSAGE_BYTES_MAX = 8192;
  private static final short REQUEST_AND_ACKNOWLEDGE = 1 | 4;
  private static final int NESTED = 0x8000;

  /** The type of the last message of a response, which contains 0 or -errno. */
  private static final short ACKNOWLEDGEMENT = 2;

  private final ByteBuffer message = buffer();

  NetlinkRequest(int family, int command) {
    message.putInt(0).putShort((short) family).putShort(REQUEST_AND_ACKNOWLEDGE).putLong(0);
    message.put((byte) command).put((byte) 1).putShort((short) 0);
  }

  NetlinkRequest putU32(int type, int value) {
    return attribute(type, () -> message.putInt(value));
  }

  NetlinkRequest putU64(int type, long value) {
    return attribute(type, () -> message.putLong(value));
  }

  NetlinkRequest putString(int type, String value) {
    return attribute(type, () -> message.put(value.getBytes(StandardCharsets.UTF_8)).put((byte) 0));
  }

  /**
   * Adds a nested attribute. Everything that {@code content} adds to this request goes inside it.
   */
  NetlinkRequest putNested(int type, Runnable content) {
    return attribute(type | NESTED, content);
  }

  private NetlinkRequest attribute(int type, Runnable value) {
    int start = message.position();
    message.putShort((short) 0).putShort((short) type);
    value.run();
    message.putShort(start, (short) (message.position() - start));
    message.position(aligned(message.position()));
    return this;
  }

  /**
   * @param errno 0 on success
   * @param numbers the attributes of 16 or 32 bits, by type
   */
  record Response(int errno, Map<Integer, Integer> numbers) {
    Response requireSuccess(String attempted) throws IOException {
      if (errno == 0) return this;
      throw new IOException("cannot %s: %s".formatted(attempted, Syscalls.errorText(errno)));
    }

    int intAttribute(int type) throws IOException {
      if (numbers.containsKey(type)) return numbers.get(type);
      throw new IOException("the kernel's response lacks attribute " + type);
    }
  }

  Response send() throws IOException {
    try (NativeSocket socket = NativeSocket.openGenericNetlink()) {
      socket.write(message.putInt(0, message.position()).flip());
      Map<Integer, Integer> numbers = new HashMap<>();
      while (true) {
        ByteBuffer reply = buffer();
        socket.read(reply);
        if (reply.getShort(Integer.BYTES) == ACKNOWLEDGEMENT)
          return new Response(-reply.getInt(PAYLOAD_AT), numbers);
        addNumbers(reply, numbers);
      }
    }
  }

  private static void addNumbers(ByteBuffer reply, Map<Integer, Integer> numbers) {
    for (int at = ATTRIBUTES_AT; at < reply.getInt(0); at += aligned(reply.getChar(at))) {
      int type = reply.getChar(at + Short.BYTES);
      int valueAt = at + ATTRIBUTE_HEADER_BYTES;
      int valueBytes = reply.getChar(at) - ATTRIBUTE_HEADER_BYTES;
      if (valueBytes == Short.BYTES) numbers.put(type, (int) reply.getChar(valueAt));
      if (valueBytes == Integer.BYTES) numbers.put(type, reply.getInt(valueAt));
    }
  }

  private static int aligned(int bytes) {
    return (bytes + 3) & ~3;
  }

  private static ByteBuffer buffer() {
    return ByteBuffer.allocate(MESSAGE_BYTES_MAX).order(ByteOrder.nativeOrder());
  }
}

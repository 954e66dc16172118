package io.backstay.server;

import io.backstay.wire.Channel;
import java.io.IOException;

/** Opens a conversation with another server of the group. */
public interface Dialer {
  /**
   * Connects, exchanges Hello and checks that the expected server answers.
   *
   * @param server expected name
   * @param address host:port
   * @throws IOException naming the server, the address and the cause
   */
  Channel dial(String server, String address) throws IOException, InterruptedException;
}

package io.backstay.wire;

import java.io.Closeable;
import java.io.IOException;

/** Connects to other servers of the group, and accepts their connections. */
public interface Network {
  /**
   * Connects and authenticates within the implementation's time limit.
   *
   * @param address {@code host:port}
   * @throws NotListeningException only if no process is listening at the address. Any other failure
   *     is an IOException that names the address and the cause
   */
  Channel connect(String address) throws IOException;

  /** Accepts connections at {@code host:port} until closed. Port 0 selects any free port. */
  Listener listen(String address) throws IOException;

  interface Listener extends Closeable {
    /** The listening address, with the actual port. */
    String address();

    /**
     * Waits for the next authenticated connection. Throws {@link ChannelClosedException} once
     * closed.
     */
    Channel accept() throws IOException, InterruptedException;

    @Override
    void close();
  }
}

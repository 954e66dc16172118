package io.backstay.nbd;

import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** An address that accepts NBD clients. Closing it leaves existing connections open. */
public final class NbdListener implements AutoCloseable {
  private final String address;
  private final UnaryOperator<String> uri;
  private final Runnable unbind;
  private final Consumer<NbdListener> closed;

  NbdListener(
      String address, UnaryOperator<String> uri, Runnable unbind, Consumer<NbdListener> closed) {
    this.address = address;
    this.uri = uri;
    this.unbind = unbind;
    this.closed = closed;
  }

  /** {@code host:port}, or the path of the socket. */
  public String address() {
    return address;
  }

  /** The URI of an export at this address, for NBD clients. */
  public String uri(String export) {
    return uri.apply(export);
  }

  @Override
  public void close() {
    unbind.run();
    closed.accept(this);
  }
}

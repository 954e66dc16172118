package io.backstay.net;

import io.backstay.seam.Time;
import io.backstay.wire.Channel;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.Network;
import io.backstay.wire.NobodyListensException;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ConnectTimeoutException;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.security.cert.X509Certificate;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Connects the processes of one group over TCP with mutual TLS 1.3 (rule K5). If a peer uses
 * another protocol or has no certificate from the group's CA, it is disconnected and one line is
 * logged.
 */
public final class NettyNetwork implements Network, AutoCloseable {
  private final String group;
  private final TlsContexts tls;
  private final Time time;
  private final Limits limits;
  private final PayloadMemory memory;
  private final Connection.Quotas quotas;
  private final Transport transport;
  private final ChannelGroup sockets;

  /**
   * @throws IOException naming the missing or invalid credentials file
   */
  public NettyNetwork(Credentials credentials, Time time) throws IOException {
    this(credentials, time, Limits.DEFAULT);
  }

  NettyNetwork(Credentials credentials, Time time, Limits limits) throws IOException {
    this.group = credentials.group();
    this.tls = new TlsContexts(credentials);
    this.time = time;
    this.limits = limits;
    this.memory = new PayloadMemory(limits.payloadBytes());
    this.quotas =
        new Connection.Quotas(
            new MemberQuota(FrameCodec.HEAD_BYTES_MAX),
            new MemberQuota(limits.payloadBytes() / 4 * 3));
    this.transport = new Transport();
    this.sockets = new DefaultChannelGroup(transport.loops().next(), true);
  }

  /**
   * Loads the networking classes. This takes a large fraction of a second, so short commands do it
   * in parallel with other work.
   */
  public static void preload() {
    TlsContexts.preload();
    new Transport().close();
  }

  /** The certificate for new connections. Renewals take effect without a restart. */
  public X509Certificate certificate() {
    return tls.certificate();
  }

  /** Number of received payloads that are not closed yet. */
  public int payloadBuffersTaken() {
    return memory.buffersTaken();
  }

  /** Bytes in socket and TLS buffers. Zero after the network is closed. */
  long socketBuffersTaken() {
    return transport.buffersTaken();
  }

  @Override
  public Channel connect(String address) throws IOException {
    InetSocketAddress target = resolved(address);
    CompletableFuture<NettyChannel> opened = new CompletableFuture<>();
    Pipeline pipeline = new Pipeline(tls::forClient, socket -> new Connecting(opened));
    ChannelFuture connecting =
        transport.client(limits.connect().toMillis()).handler(pipeline).connect(target);
    connecting.addListener(done -> {
      if (!done.isSuccess()) opened.completeExceptionally(done.cause());
    });
    try {
      return opened.get();
    } catch (ExecutionException e) {
      throw notConnected(address, e.getCause());
    } catch (InterruptedException e) {
      // If the connection still succeeds, the Connecting handler finds the promise cancelled and
      // closes the connection.
      opened.cancel(false);
      connecting.cancel(false);
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while connecting to " + address);
    }
  }

  private static ConnectException notConnected(String address, Throwable cause) {
    String message = "cannot connect to " + address + ": " + DisconnectReason.of(cause);
    boolean isRefused =
        cause instanceof ConnectException && !(cause instanceof ConnectTimeoutException);
    ConnectException failure =
        isRefused ? new NobodyListensException(message) : new ConnectException(message);
    failure.initCause(cause);
    return failure;
  }

  @Override
  public Listener listen(String address) throws IOException {
    NettyListener listener = new NettyListener(limits, time);
    Pipeline pipeline = new Pipeline(tls::forServer, listener::taken);
    io.netty.channel.Channel bound = bound(address, pipeline);
    listener.bound(local(bound), () -> bound.close().awaitUninterruptibly());
    return listener;
  }

  /**
   * Serves these pages to all clients that can reach the address.
   *
   * @param pages by path, such as "/health"
   */
  public PageServer servePages(String address, Map<String, Supplier<PageServer.Page>> pages)
      throws IOException {
    PageServer server = new PageServer(pages, time);
    io.netty.channel.Channel bound = bound(address, server.accepting());
    server.bound(local(bound), () -> bound.close().awaitUninterruptibly());
    return server;
  }

  private io.netty.channel.Channel bound(
      String address, ChannelInitializer<io.netty.channel.Channel> accepting) throws IOException {
    ChannelFuture bound =
        transport.server().childHandler(accepting).bind(resolved(address)).awaitUninterruptibly();
    if (!bound.isSuccess()) {
      BindException failure =
          new BindException(
              "cannot listen on " + address + ": " + DisconnectReason.of(bound.cause()));
      failure.initCause(bound.cause());
      throw failure;
    }
    sockets.add(bound.channel());
    return bound.channel();
  }

  private static String local(io.netty.channel.Channel bound) {
    return HostPort.of((InetSocketAddress) bound.localAddress()).toString();
  }

  private static InetSocketAddress resolved(String address) throws IOException {
    HostPort target = HostPort.parse(address);
    InetSocketAddress resolved = new InetSocketAddress(target.host(), target.port());
    if (resolved.isUnresolved()) {
      throw new UnknownHostException("the host name in " + address + " cannot be resolved");
    }
    return resolved;
  }

  /** Closes all listeners and connections, and shuts down the event loops. */
  @Override
  public void close() {
    for (io.netty.channel.Channel socket : sockets) {
      Connection connection = socket.pipeline().get(Connection.class);
      if (connection != null) connection.channel().close();
    }
    sockets.close().awaitUninterruptibly();
    transport.close();
    tls.close();
  }

  /** Installs the TLS and handshake handlers on each client or server socket. */
  private final class Pipeline extends ChannelInitializer<io.netty.channel.Channel> {
    private final Function<ByteBufAllocator, SslHandler> side;
    private final Function<io.netty.channel.Channel, Handshake.Outcome> outcome;

    Pipeline(
        Function<ByteBufAllocator, SslHandler> side,
        Function<io.netty.channel.Channel, Handshake.Outcome> outcome) {
      this.side = side;
      this.outcome = outcome;
    }

    @Override
    protected void initChannel(io.netty.channel.Channel socket) {
      sockets.add(socket);
      socket
          .pipeline()
          .addLast("tls", side.apply(socket.alloc()))
          .addLast(
              "handshake",
              new Handshake(
                  group,
                  (peer, certificate) ->
                      new Connection(socket, peer, certificate, memory, quotas, limits, time),
                  outcome.apply(socket)));
    }
  }

  private record Connecting(CompletableFuture<NettyChannel> opened) implements Handshake.Outcome {
    @Override
    public void opened(NettyChannel channel) {
      if (!opened.complete(channel)) channel.close();
    }

    @Override
    public void failed(String reason) {
      opened.completeExceptionally(new IOException(reason));
    }
  }
}

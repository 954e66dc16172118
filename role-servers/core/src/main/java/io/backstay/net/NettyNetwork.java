package io.backstay.net;

import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.Network;
import io.backstay.wire.NotListeningException;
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
 * Connects the processes of one group over TCP with mutual TLS 1.3. If a peer uses another protocol
 * or has no certificate from the group's CA, it is disconnected and one line is logged.
 */
public final class NettyNetwork implements Network, AutoCloseable {
  private final String group;
  private final TlsHandlerFactory tls;
  private final Env env;
  private final NetworkLimits limits;
  private final PayloadAllocator memory;
  private final ConnectionHandler.Quotas quotas;
  private final NettyTransport transport;
  private final ChannelGroup sockets;

  /**
   * @throws IOException naming the missing or invalid credentials file
   */
  public NettyNetwork(TlsCredentials credentials, Env env) throws IOException {
    this(credentials, env, NetworkLimits.DEFAULT);
  }

  NettyNetwork(TlsCredentials credentials, Env env, NetworkLimits limits) throws IOException {
    this.group = credentials.group();
    this.tls = new TlsHandlerFactory(credentials);
    this.env = env;
    this.limits = limits;
    this.memory = new PayloadAllocator(limits.payloadBytes());
    this.quotas =
        new ConnectionHandler.Quotas(
            new PeerMemoryQuota(FrameCodec.HEAD_BYTES_MAX),
            new PeerMemoryQuota(limits.payloadBytes() / 4 * 3));
    this.transport = new NettyTransport();
    this.sockets = new DefaultChannelGroup(transport.eventLoops().next(), true);
  }

  /**
   * Loads the networking classes. This takes a large fraction of a second, so short commands do it
   * in parallel with other work.
   */
  public static void preloadClasses() {
    TlsHandlerFactory.preload();
    new NettyTransport().close();
  }

  /** The certificate for new connections. Renewals take effect without a restart. */
  public X509Certificate certificate() {
    return tls.certificate();
  }

  /** Number of received payloads that are not closed yet. */
  public int payloadBuffersInUse() {
    return memory.buffersInUse();
  }

  /** The number of socket and TLS buffers in use. Zero after the network is closed. */
  long socketBuffersInUse() {
    return transport.buffersInUse();
  }

  @Override
  public Channel connect(String address) throws IOException {
    InetSocketAddress target = resolve(address);
    CompletableFuture<NettyChannel> opened = new CompletableFuture<>();
    PipelineInitializer pipeline =
        new PipelineInitializer(tls::forClient, socket -> new ConnectCallback(opened));
    ChannelFuture connecting =
        transport
            .clientBootstrap(limits.connectTimeout().toMillis())
            .handler(pipeline)
            .connect(target);
    connecting.addListener(done -> {
      if (!done.isSuccess()) opened.completeExceptionally(done.cause());
    });
    try {
      return opened.get();
    } catch (ExecutionException e) {
      throw connectError(address, e.getCause());
    } catch (InterruptedException e) {
      // If the connection still succeeds, the Connecting handler finds the promise cancelled and
      // closes the connection.
      opened.cancel(false);
      connecting.cancel(false);
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while connecting to " + address);
    }
  }

  private static ConnectException connectError(String address, Throwable cause) {
    String message = "cannot connect to " + address + ": " + DisconnectFormatter.describe(cause);
    boolean isRefused =
        cause instanceof ConnectException && !(cause instanceof ConnectTimeoutException);
    ConnectException failure =
        isRefused ? new NotListeningException(message) : new ConnectException(message);
    failure.initCause(cause);
    return failure;
  }

  @Override
  public Listener listen(String address) throws IOException {
    NettyListener listener = new NettyListener(limits, env);
    PipelineInitializer pipeline = new PipelineInitializer(tls::forServer, listener::onAccepted);
    io.netty.channel.Channel bound = bind(address, pipeline);
    listener.onBound(localAddress(bound), () -> bound.close().awaitUninterruptibly());
    return listener;
  }

  /**
   * Serves these pages to all clients that can reach the address.
   *
   * @param pages by path, such as "/health"
   */
  public HttpPageServer startHttpPageServer(
      String address, Map<String, Supplier<HttpPageServer.Page>> pages) throws IOException {
    HttpPageServer server = new HttpPageServer(pages, env);
    io.netty.channel.Channel bound = bind(address, server.channelInitializer());
    server.onBound(localAddress(bound), () -> bound.close().awaitUninterruptibly());
    return server;
  }

  private io.netty.channel.Channel bind(
      String address, ChannelInitializer<io.netty.channel.Channel> accepting) throws IOException {
    ChannelFuture bound =
        transport
            .serverBootstrap()
            .childHandler(accepting)
            .bind(resolve(address))
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      BindException failure =
          new BindException(
              "cannot listen on " + address + ": " + DisconnectFormatter.describe(bound.cause()));
      failure.initCause(bound.cause());
      throw failure;
    }
    sockets.add(bound.channel());
    return bound.channel();
  }

  private static String localAddress(io.netty.channel.Channel bound) {
    return HostPort.of((InetSocketAddress) bound.localAddress()).toString();
  }

  private static InetSocketAddress resolve(String address) throws IOException {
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
      ConnectionHandler connection = socket.pipeline().get(ConnectionHandler.class);
      if (connection != null) connection.channel().close();
    }
    sockets.close().awaitUninterruptibly();
    transport.close();
    tls.close();
  }

  /** Installs the TLS and handshake handlers on each client or server socket. */
  private final class PipelineInitializer extends ChannelInitializer<io.netty.channel.Channel> {
    private final Function<ByteBufAllocator, SslHandler> side;
    private final Function<io.netty.channel.Channel, HandshakeHandler.Callback> outcome;

    PipelineInitializer(
        Function<ByteBufAllocator, SslHandler> side,
        Function<io.netty.channel.Channel, HandshakeHandler.Callback> outcome) {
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
              new HandshakeHandler(
                  group,
                  (peer, certificate) ->
                      new ConnectionHandler(socket, peer, certificate, memory, quotas, limits, env),
                  outcome.apply(socket)));
    }
  }

  private record ConnectCallback(CompletableFuture<NettyChannel> result)
      implements HandshakeHandler.Callback {
    @Override
    public void onSuccess(NettyChannel channel) {
      if (!result.complete(channel)) channel.close();
    }

    @Override
    public void onFailure(String reason) {
      result.completeExceptionally(new IOException(reason));
    }
  }
}

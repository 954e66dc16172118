package io.backstay.nbd;

import io.backstay.net.DisconnectFormatter;
import io.backstay.net.HostPort;
import io.backstay.net.TlsCredentials;
import io.backstay.net.TlsHandlerFactory;
import io.backstay.net.UnauthenticatedConnections;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves volumes to NBD clients on owner-only Unix sockets, and over TCP with TLS to clients that
 * have a group certificate. Exports and listeners can be added and removed at runtime.
 *
 * <p>Start with {@link NegotiationHandler} (how a connection begins), {@link TransmissionHandler}
 * (how requests are answered) and {@link ServedExport} (several connections to one export).
 */
public final class NbdServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NbdServer.class);
  private static final Duration WATCH_INTERVAL = Duration.ofSeconds(1);
  private static final int BACKLOG = 128;
  private static final long SHUTDOWN_SECONDS_MAX = 5;
  private static final int PAGE_BYTES = 8192;

  /** A chunk is {@code PAGE_BYTES << CHUNK_ORDER} = 8 MiB, enough for several large reads. */
  private static final int CHUNK_ORDER = 10;

  private final Env env;
  private final NbdLimits limits;
  private final MeterRegistry registry;
  private final Optional<ListenerSettings.Tls> tls;
  private final Predicate<SocketAddress> localAddresses;
  private final MultiThreadIoEventLoopGroup group;
  private final PooledByteBufAllocator allocator;
  private final List<EventLoopContext> loops = new ArrayList<>();
  private final AtomicInteger nextLoop = new AtomicInteger();
  private final NbdExportRegistry exports = new NbdExportRegistry();
  private final InFlightLimiter inFlight;
  private final Set<Channel> sockets = ConcurrentHashMap.newKeySet();
  private final UnauthenticatedConnections<NegotiationHandler> negotiations;
  private final Set<NbdListener> listeners = ConcurrentHashMap.newKeySet();
  private final PeriodicTask watcher;

  /** Without certificates, so only for Unix sockets and tests: any user can connect on loopback. */
  public NbdServer(Env env, NbdLimits limits, MeterRegistry registry) {
    this(env, limits, registry, Optional.empty());
  }

  /**
   * Adds TLS, for clients whose group certificate permits access.
   *
   * @param operators tests whether a key belongs to a current operator
   * @throws IOException naming the missing or invalid credentials file
   */
  public NbdServer(
      Env env,
      NbdLimits limits,
      MeterRegistry registry,
      TlsCredentials credentials,
      Predicate<String> operators)
      throws IOException {
    this(
        env,
        limits,
        registry,
        Optional.of(
            new ListenerSettings.Tls(
                new TlsHandlerFactory(credentials), credentials.group(), operators)));
  }

  private NbdServer(
      Env env, NbdLimits limits, MeterRegistry registry, Optional<ListenerSettings.Tls> tls) {
    this(env, limits, registry, tls, NbdServer::isLocal);
  }

  /**
   * @param localAddresses whether a client's address is on this host
   */
  NbdServer(
      Env env,
      NbdLimits limits,
      MeterRegistry registry,
      Optional<ListenerSettings.Tls> tls,
      Predicate<SocketAddress> localAddresses) {
    Epoll.ensureAvailability();
    this.localAddresses = localAddresses;
    this.env = env;
    this.limits = limits;
    this.registry = registry;
    this.tls = tls;
    this.negotiations =
        new UnauthenticatedConnections<>(limits.connections(), NegotiationHandler::evict, LOG, env);
    this.inFlight = new InFlightLimiter(limits.totalBytes());
    Gauge.builder("backstay.nbd.in.flight", inFlight, InFlightLimiter::bytes)
        .description("total size of the requests that are waiting for a response")
        .baseUnit("bytes")
        .register(registry);
    this.allocator =
        new PooledByteBufAllocator(true, 0, limits.loops(), PAGE_BYTES, CHUNK_ORDER, 0, 0, false);
    this.group =
        new MultiThreadIoEventLoopGroup(
            limits.loops(), new DefaultThreadFactory("nbd", true), EpollIoHandler.newFactory());
    for (EventExecutor events : group) {
      loops.add(
          new EventLoopContext(
              (EventLoop) events, new ReceiveBuffers(allocator), new ReplyBuffers(allocator)));
    }
    this.watcher =
        new PeriodicTask(env, "check the NBD clients", WATCH_INTERVAL, this::checkConnections)
            .start();
  }

  // ---- exports

  /** Starts serving the export under its name. */
  public void add(Export export, WriteCacheMode writeCache) {
    add(export, Optional.empty(), writeCache);
  }

  /** With a content id, clients that ask for other content are refused. */
  void add(Export export, Optional<ContentId> contentId, WriteCacheMode writeCache) {
    int loop = Math.floorMod(nextLoop.getAndIncrement(), loops.size());
    ExportMetrics meters = new ExportMetrics(export.name(), registry, env);
    exports.add(new ServedExport(export, contentId, writeCache, loops.get(loop), meters));
  }

  /**
   * Waits until the export's requests are answered and its connections are closed. Afterwards, the
   * server no longer calls the export.
   */
  public void removeExport(String export) {
    Optional<ServedExport> removed = exports.remove(export);
    if (removed.isEmpty()) return;
    removed.get().close().join();
    removed.get().meters().unregister();
  }

  /** Human-readable descriptions of the export's clients, except for its attached device. */
  public List<String> clientDescriptions(String export) {
    return find(export).stream()
        .flatMap(served -> served.clients().stream())
        .filter(nbdPeer -> !nbdPeer.equals(NbdPeer.ATTACHED_DEVICE))
        .map(NbdPeer::name)
        .toList();
  }

  Optional<ServedExport> find(String export) {
    return exports.find(export, _ -> true);
  }

  // ---- listeners

  /**
   * Listens on a Unix socket (mode 0600) for one export, replacing a stale socket file.
   *
   * @throws BindException if another server uses the path, or if the path is not a socket
   */
  public NbdListener listenUnix(Path path, String export) throws IOException {
    return listenUnix(path, export::equals, socket -> identifyPeer(socket, path.toString()));
  }

  /** Listens on a Unix socket on which attached devices can open all exports. */
  NbdListener listenForDevices(Path path) throws IOException {
    return listenUnix(path, _ -> true, _ -> NbdPeer.ATTACHED_DEVICE);
  }

  private NbdListener listenUnix(
      Path path, Predicate<String> visible, Function<Channel, NbdPeer> identify)
      throws IOException {
    ListenerSettings settings = new ListenerSettings(path.toString(), exports, visible, tls, false);
    ServerBootstrap server =
        bootstrap(settings, identify).channel(EpollServerDomainSocketChannel.class);
    List<Channel> bound = new ArrayList<>(1);
    UnixSocketFile file =
        UnixSocketFile.create(
            path, env, at -> bound.add(bind(server, new DomainSocketAddress(at.toString()), path)));
    String socket = encoded(file.path().toString());
    return listener(
        file.path().toString(),
        name -> "nbd+unix:///" + encoded(name) + "?socket=" + socket,
        () -> {
          unbind(bound.getFirst());
          deleteQuietly(file);
        });
  }

  private static void deleteQuietly(UnixSocketFile file) {
    try {
      file.delete();
    } catch (IOException e) {
      LOG.warn("could not delete the socket {}: {}", file.path(), DisconnectFormatter.describe(e));
    }
  }

  /**
   * Listens on TCP. Clients need a certificate even on loopback, because any user of the host can
   * connect there.
   *
   * @param address {@code host:port}; port 0 means any free port
   * @param visible the exports that clients of this address can see
   */
  public NbdListener listenTcp(String address, Predicate<String> visible) throws IOException {
    HostPort wanted = HostPort.parse(address);
    InetSocketAddress at = new InetSocketAddress(wanted.host(), wanted.port());
    if (at.isUnresolved()) {
      throw new UnknownHostException("the host name in " + address + " cannot be resolved");
    }
    if (!at.getAddress().isLoopbackAddress() && tls.isEmpty()) {
      throw new BindException(
          "cannot serve NBD at %s without certificates: TLS is required except on loopback addresses"
              .formatted(address));
    }
    ServerBootstrap server =
        bootstrap(
                new ListenerSettings(address, exports, visible, tls, tls.isPresent()),
                socket -> identifyPeer(socket, address))
            .channel(EpollServerSocketChannel.class)
            .option(ChannelOption.SO_REUSEADDR, true)
            .childOption(ChannelOption.TCP_NODELAY, true);
    Channel bound = bind(server, at, address);
    String local = HostPort.of((InetSocketAddress) bound.localAddress()).toString();
    String start = (tls.isEmpty() ? "nbd://" : "nbds://") + local + "/";
    return listener(local, name -> start + encoded(name), () -> unbind(bound));
  }

  private static String encoded(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20").replace("%2F", "/");
  }

  private NbdListener listener(String address, UnaryOperator<String> uri, Runnable unbind) {
    NbdListener listener = new NbdListener(address, uri, unbind, listeners::remove);
    listeners.add(listener);
    return listener;
  }

  private ServerBootstrap bootstrap(
      ListenerSettings settings, Function<Channel, NbdPeer> identify) {
    return new ServerBootstrap()
        .group(group)
        .option(ChannelOption.SO_BACKLOG, BACKLOG)
        .childOption(ChannelOption.ALLOCATOR, allocator)
        .childOption(
            ChannelOption.WRITE_BUFFER_WATER_MARK,
            new WriteBufferWaterMark(limits.unsentBytes() / 2, limits.unsentBytes()))
        .childHandler(new ConnectionInitializer(settings, identify));
  }

  private Channel bind(ServerBootstrap server, SocketAddress at, Object visible)
      throws BindException {
    ChannelFuture binding = server.bind(at).awaitUninterruptibly();
    if (binding.isSuccess()) {
      sockets.add(binding.channel());
      return binding.channel();
    }
    BindException failure =
        new BindException(
            "cannot serve NBD at "
                + visible
                + ": "
                + DisconnectFormatter.describe(binding.cause()));
    failure.initCause(binding.cause());
    throw failure;
  }

  private void unbind(Channel bound) {
    bound.close().awaitUninterruptibly();
    sockets.remove(bound);
  }

  private final class ConnectionInitializer extends ChannelInitializer<Channel> {
    private final ListenerSettings settings;
    private final Function<Channel, NbdPeer> identify;

    ConnectionInitializer(ListenerSettings settings, Function<Channel, NbdPeer> identify) {
      this.identify = identify;
      this.settings = settings;
    }

    @Override
    protected void initChannel(Channel socket) {
      NbdPeer nbdPeer = identify.apply(socket);
      sockets.add(socket);
      socket.closeFuture().addListener(gone -> sockets.remove(socket));
      ReceiveBufferAllocator reads = new ReceiveBufferAllocator();
      socket.config().setRecvByteBufAllocator(reads);
      NegotiationHandler negotiation =
          new NegotiationHandler(settings, nbdPeer, limits, inFlight, reads, negotiations, env);
      socket.pipeline().addLast("negotiation", negotiation);
      negotiations.add(negotiation);
    }
  }

  private NbdPeer identifyPeer(Channel socket, String address) {
    SocketAddress remote = socket.remoteAddress();
    String name =
        remote instanceof InetSocketAddress
            ? HostPort.format(remote)
            : programName(socket).orElse("a client at " + address);
    return new NbdPeer(name, localAddresses.test(remote), Optional.empty());
  }

  /** The client's name and pid, such as "nbdfuse (pid 4711)", to show what is using a volume. */
  private static Optional<String> programName(Channel socket) {
    if (!(socket instanceof EpollDomainSocketChannel local)) return Optional.empty();
    try {
      long pid = local.peerCredentials().pid();
      return ProcessHandle.of(pid)
          .flatMap(process -> process.info().command())
          .map(path -> "%s (pid %d)".formatted(Path.of(path).getFileName(), pid));
    } catch (IOException e) {
      return Optional.empty(); // the process has already exited
    }
  }

  private static boolean isLocal(SocketAddress remote) {
    return !(remote instanceof InetSocketAddress internet)
        || internet.getAddress().isLoopbackAddress();
  }

  /** Memory used by the socket and request buffers. */
  long memoryBytes() {
    return allocator.metric().usedDirectMemory();
  }

  /** Total size of the unanswered requests, in bytes. */
  public long bytesInFlight() {
    return inFlight.bytes();
  }

  // ---- timeouts

  private void checkConnections() {
    negotiations.all().forEach(NegotiationHandler::checkTimeout);
    sockets.forEach(this::closeIfRemoved);
    for (ServedExport served : exports.all())
      served.loop().eventLoop().execute(served::checkStalled);
  }

  /** Disconnects an operator who was removed but still has a valid certificate. */
  private void closeIfRemoved(Channel socket) {
    String key = socket.attr(NegotiationHandler.OPERATOR_KEY).get();
    if (key == null || tls.orElseThrow().operators().test(key)) return;
    LOG.warn("the operator at {} was removed from the group", socket.remoteAddress());
    socket.close();
  }

  // ---- shutdown

  /** Stops accepting clients, answers the outstanding requests, and closes all connections. */
  @Override
  public void close() {
    watcher.stop();
    for (NbdListener listener : listeners) listener.close();
    for (ServedExport served : exports.all()) removeExport(served.export().name());
    for (Channel socket : sockets) socket.close().awaitUninterruptibly();
    for (EventLoopContext loop : loops) {
      loop.eventLoop().submit(loop.reads()::close).awaitUninterruptibly();
      loop.eventLoop().submit(loop.replies()::close).awaitUninterruptibly();
    }
    group.shutdownGracefully(0, SHUTDOWN_SECONDS_MAX, TimeUnit.SECONDS).awaitUninterruptibly();
    tls.ifPresent(tls -> tls.contexts().close());
  }
}

package io.backstay.net;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.PoolArenaMetric;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.TimeUnit;

/**
 * The event loops, the sockets and their memory. Uses epoll if available, otherwise NIO. Sized for
 * a small process: one event loop encrypts more than 2 GB per second, so two of them are faster
 * than the disks.
 */
final class NettyTransport implements AutoCloseable {
  private static final int LOOPS_MAX = 2;
  private static final int BACKLOG = 128;
  private static final long SHUTDOWN_SECONDS_MAX = 5;

  /** Buffer sizes for reads from a socket: small for commands, larger for transfers. */
  private static final AdaptiveRecvByteBufAllocator READS =
      new AdaptiveRecvByteBufAllocator(2 * 1024, 16 * 1024, 256 * 1024);

  private static final int PAGE_BYTES = 8192;

  /** A chunk is {@code PAGE_BYTES << CHUNK_ORDER} = 1 MiB. */
  private static final int CHUNK_ORDER = 7;

  private final EventLoopGroup eventLoops;
  private final PooledByteBufAllocator allocator;
  private final Class<? extends ServerChannel> serverSocket;
  private final Class<? extends Channel> socket;

  NettyTransport() {
    int threads = Math.min(LOOPS_MAX, Runtime.getRuntime().availableProcessors());
    boolean epoll = Epoll.isAvailable();
    IoHandlerFactory polling = epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory();
    eventLoops =
        new MultiThreadIoEventLoopGroup(threads, new DefaultThreadFactory("net", true), polling);
    serverSocket = epoll ? EpollServerSocketChannel.class : NioServerSocketChannel.class;
    socket = epoll ? EpollSocketChannel.class : NioSocketChannel.class;
    allocator =
        new PooledByteBufAllocator(
            true,
            0,
            threads,
            PAGE_BYTES,
            CHUNK_ORDER,
            PooledByteBufAllocator.defaultSmallCacheSize(),
            PooledByteBufAllocator.defaultNormalCacheSize(),
            false);
  }

  EventLoopGroup eventLoops() {
    return eventLoops;
  }

  Bootstrap clientBootstrap(long connectMillis) {
    return new Bootstrap()
        .group(eventLoops)
        .channel(socket)
        .option(ChannelOption.ALLOCATOR, allocator)
        .option(ChannelOption.RECVBUF_ALLOCATOR, READS)
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, Math.toIntExact(connectMillis));
  }

  ServerBootstrap serverBootstrap() {
    return new ServerBootstrap()
        .group(eventLoops)
        .channel(serverSocket)
        .option(ChannelOption.SO_BACKLOG, BACKLOG)
        .option(ChannelOption.SO_REUSEADDR, true)
        .childOption(ChannelOption.ALLOCATOR, allocator)
        .childOption(ChannelOption.RECVBUF_ALLOCATOR, READS)
        .childOption(ChannelOption.TCP_NODELAY, true);
  }

  /** Number of socket and TLS buffers that are in use or cached by an event loop. */
  long buffersInUse() {
    return allocator.metric().directArenas().stream()
        .mapToLong(PoolArenaMetric::numActiveAllocations)
        .sum();
  }

  @Override
  public void close() {
    eventLoops.shutdownGracefully(0, SHUTDOWN_SECONDS_MAX, TimeUnit.SECONDS).awaitUninterruptibly();
  }
}

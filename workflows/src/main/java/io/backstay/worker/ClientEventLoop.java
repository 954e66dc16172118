package io.backstay.worker;

import io.grpc.ManagedChannelBuilder;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.netty.channel.EventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.MultiThreadIoEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.nio.NioIoHandler;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioSocketChannel;
import io.grpc.netty.shaded.io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.TimeUnit;

/**
 * A dedicated network thread for one client's Temporal connection; it stops when the client closes.
 * The default shared thread would linger for a second in native code, delaying JVM exit by up to
 * 300 ms, a quarter of a short command's run time.
 */
final class ClientEventLoop implements AutoCloseable {
  private static final long CLOSE_MILLIS_MAX = 1_000;

  private final EventLoopGroup loop =
      new MultiThreadIoEventLoopGroup(
          1, new DefaultThreadFactory("temporal-client", true), NioIoHandler.newFactory());

  void configure(ManagedChannelBuilder<?> channel) {
    if (channel instanceof NettyChannelBuilder netty)
      netty.eventLoopGroup(loop).channelType(NioSocketChannel.class);
  }

  @Override
  public void close() {
    loop.shutdownGracefully(0, CLOSE_MILLIS_MAX, TimeUnit.MILLISECONDS)
        .awaitUninterruptibly(CLOSE_MILLIS_MAX);
  }
}

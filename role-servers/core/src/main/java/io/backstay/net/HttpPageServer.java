package io.backstay.net;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.SimpleChannelInboundHandler;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves a few pages over HTTP to any client that can reach the port. Because the port is open to
 * all, the server limits request size, connection duration and the number of connections. Each
 * connection is closed after one request.
 */
public final class HttpPageServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HttpPageServer.class);
  private static final int REQUEST_BYTES_MAX = 8 * 1024;
  private static final Duration CONNECTION_TIMEOUT = Duration.ofSeconds(30);

  /** Maximum connections that have not sent a complete request yet. Each needs little memory. */
  static final int PENDING_MAX = 512;

  /** Maximum connections with a complete request. An unread response stays in memory. */
  private static final int ANSWERED_MAX = 32;

  private final Map<String, Supplier<Page>> pages;
  private final Env env;
  private final UnauthenticatedConnections<Channel> pending;
  private final UnauthenticatedConnections<Channel> answered;
  private final CloseableLock writeLock = new CloseableLock();
  private volatile Runnable unbind = () -> {};
  private volatile String address = "";

  /** The HTTP response for a path. */
  public record Page(int status, String type, String body) {}

  HttpPageServer(Map<String, Supplier<Page>> pages, Env env) {
    this.pages = pages;
    this.env = env;
    this.pending = new UnauthenticatedConnections<>(PENDING_MAX, Channel::close, LOG, env);
    this.answered = new UnauthenticatedConnections<>(ANSWERED_MAX, Channel::close, LOG, env);
  }

  void onBound(String to, Runnable whenClosed) {
    this.address = to;
    this.unbind = whenClosed;
  }

  /** The listening address as host:port, with the port that was actually bound. */
  public String address() {
    return address;
  }

  ChannelInitializer<Channel> channelInitializer() {
    return new ChannelInitializer<>() {
      @Override
      protected void initChannel(Channel socket) {
        pending.add(socket);
        var deadline =
            socket
                .eventLoop()
                .schedule(
                    () -> socket.close(), CONNECTION_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        socket
            .closeFuture()
            .addListener(gone -> {
              deadline.cancel(false);
              pending.remove(socket);
              answered.remove(socket);
            });
        socket.pipeline().addLast(new RequestHandler());
      }
    };
  }

  /** Reads the request up to the blank line, and keeps only its first line. */
  private final class RequestHandler extends SimpleChannelInboundHandler<ByteBuf> {
    private final StringBuilder firstLine = new StringBuilder();
    private int bytes;
    private boolean firstLineComplete;
    private boolean lineIsEmpty = true;
    private boolean complete;

    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
      while (in.isReadable() && !complete) {
        char next = (char) in.readUnsignedByte();
        if (++bytes > REQUEST_BYTES_MAX) {
          context.close();
          return;
        }
        if (next == '\n') {
          complete = lineIsEmpty;
          firstLineComplete = true;
          lineIsEmpty = true;
        } else if (next != '\r') {
          lineIsEmpty = false;
          if (!firstLineComplete) firstLine.append(next);
        }
      }
      if (!complete || !pending.remove(context.channel())) return;
      context.channel().config().setAutoRead(false);
      answered.add(context.channel());
      env.startVirtualThread("http", () -> respond(context.channel(), firstLine.toString()));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      LOG.debug("{}: {}", context.channel().remoteAddress(), DisconnectFormatter.describe(cause));
      context.close();
    }
  }

  private void respond(Channel socket, String request) {
    // Render one page at a time, so that memory use does not grow with the number of clients.
    try (var _ = writeLock.acquire()) {
      if (!socket.isActive()) return;
      socket.writeAndFlush(response(page(request))).addListener(ChannelFutureListener.CLOSE);
    }
  }

  private Page page(String request) {
    String[] words = request.split(" ", 3);
    String path = words.length < 2 ? "" : words[1].split("\\?", 2)[0];
    Supplier<Page> found = pages.get(path);
    if (found == null) return new Page(404, "application/json", "{}\n");
    if (!words[0].equals("GET")) return new Page(405, "application/json", "{}\n");
    try {
      return found.get();
    } catch (RuntimeException e) {
      LOG.error("the page {} failed", path, e);
      return new Page(500, "application/json", "{}\n");
    }
  }

  private static ByteBuf response(Page page) {
    byte[] body = page.body().getBytes(StandardCharsets.UTF_8);
    String head =
        "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n"
            .formatted(
                page.status(), page.status() == 200 ? "OK" : "Error", page.type(), body.length);
    return Unpooled.wrappedBuffer(head.getBytes(StandardCharsets.US_ASCII), body);
  }

  /** Stops accepting connections. Open ones are closed when the network is closed. */
  @Override
  public void close() {
    unbind.run();
  }
}

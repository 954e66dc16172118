package io.backstay.net;

import io.backstay.wire.Peer;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.ReferenceCountUtil;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.function.BiFunction;
import javax.net.ssl.SSLPeerUnverifiedException;

/**
 * Checks the peer's certificate after the TLS handshake (rule K5): the certificate must be issued
 * by the group's CA and name the group. If so, a {@link Connection} replaces this handler; if not,
 * the socket is closed.
 */
final class Handshake extends ChannelInboundHandlerAdapter {
  private final String group;
  private final BiFunction<Peer, X509Certificate, Connection> connection;
  private final Outcome outcome;
  private boolean told;

  /** Called once on the event loop with the result of the handshake. */
  interface Outcome {
    void opened(NettyChannel channel);

    void failed(String reason);
  }

  Handshake(
      String group, BiFunction<Peer, X509Certificate, Connection> connection, Outcome outcome) {
    this.group = group;
    this.connection = connection;
    this.outcome = outcome;
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (!(event instanceof SslHandshakeCompletionEvent handshake)) return;
    if (!handshake.isSuccess()) {
      fail(context, DisconnectReason.of(handshake.cause()));
      return;
    }
    try {
      SslHandler tls = context.pipeline().get(SslHandler.class);
      Connection opened = connection.apply(TlsContexts.peer(tls, group), TlsContexts.shown(tls));
      told = true;
      context.pipeline().replace(this, "connection", opened);
      opened.start();
      outcome.opened(opened.channel());
    } catch (CertificateException | SSLPeerUnverifiedException e) {
      fail(context, DisconnectReason.of(e));
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    fail(context, DisconnectReason.of(cause));
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    fail(context, "closed before it identified itself");
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    // Ignore data from a peer that is not authenticated yet.
    ReferenceCountUtil.release(message);
  }

  private void fail(ChannelHandlerContext context, String reason) {
    context.close();
    if (told) return;
    told = true;
    outcome.failed(reason);
  }
}

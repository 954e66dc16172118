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
 * Checks the peer's certificate after the TLS handshake: the certificate must be issued by the
 * group's CA and name the group. If so, a {@link ConnectionHandler} replaces this handler; if not,
 * the socket is closed.
 */
final class HandshakeHandler extends ChannelInboundHandlerAdapter {
  private final String group;
  private final BiFunction<Peer, X509Certificate, ConnectionHandler> connection;
  private final Callback callback;
  private boolean notified;

  /** Called once on the event loop with the result of the handshake. */
  interface Callback {
    void onSuccess(NettyChannel channel);

    void onFailure(String reason);
  }

  HandshakeHandler(
      String group,
      BiFunction<Peer, X509Certificate, ConnectionHandler> connection,
      Callback callback) {
    this.group = group;
    this.connection = connection;
    this.callback = callback;
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (!(event instanceof SslHandshakeCompletionEvent handshake)) return;
    if (!handshake.isSuccess()) {
      fail(context, DisconnectFormatter.describe(handshake.cause()));
      return;
    }
    try {
      SslHandler tls = context.pipeline().get(SslHandler.class);
      ConnectionHandler opened =
          connection.apply(
              TlsHandlerFactory.peer(tls, group), TlsHandlerFactory.peerCertificate(tls));
      notified = true;
      context.pipeline().replace(this, "connection", opened);
      opened.start();
      callback.onSuccess(opened.channel());
    } catch (CertificateException | SSLPeerUnverifiedException e) {
      fail(context, DisconnectFormatter.describe(e));
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    fail(context, DisconnectFormatter.describe(cause));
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
    if (notified) return;
    notified = true;
    callback.onFailure(reason);
  }
}

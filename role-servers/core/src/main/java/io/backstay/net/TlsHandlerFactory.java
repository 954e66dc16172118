package io.backstay.net;

import io.backstay.authority.CertificateSubject;
import io.backstay.authority.PeerUri;
import io.backstay.model.Role;
import io.backstay.platform.CloseableLock;
import io.backstay.wire.Peer;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.function.Function;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The TLS settings: version 1.3 only, and both sides need a certificate from the group's CA. The
 * contexts are rebuilt when the files change. If the files are unreadable or do not match each
 * other, the last good contexts stay in use and one line is logged.
 */
public final class TlsHandlerFactory implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(TlsHandlerFactory.class);
  private static final long HANDSHAKE_MILLIS_MAX = 10_000;
  private static final long CLOSE_NOTIFY_MILLIS_MAX = 1_000;
  private static final List<String> CIPHERS =
      List.of("TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256");

  private final TlsCredentials credentials;
  private final CloseableLock lock = new CloseableLock();
  private String stamp;
  private ContextPair current;
  private boolean closed;

  private record ContextPair(SslContext client, SslContext server, X509Certificate certificate) {
    void release() {
      ReferenceCountUtil.release(client);
      ReferenceCountUtil.release(server);
    }
  }

  /**
   * @throws IOException naming the missing or invalid file
   */
  public TlsHandlerFactory(TlsCredentials credentials) throws IOException {
    this.credentials = credentials;
    this.stamp = credentials.changeStamp();
    this.current = read(credentials);
  }

  /** Loads BoringSSL, if it is available for this platform. */
  static void preload() {
    OpenSsl.isAvailable();
  }

  private static ContextPair read(TlsCredentials credentials) throws IOException {
    X509Certificate certificate = credentials.readCertificate();
    SingleKeySelector own = new SingleKeySelector(credentials.readKey(), certificate);
    SslContextBuilder client = SslContextBuilder.forClient().keyManager(own);
    SslContextBuilder server = SslContextBuilder.forServer(own).clientAuth(ClientAuth.REQUIRE);
    X509Certificate ca = credentials.readCa();
    SslContext built = build(client, ca);
    try {
      return new ContextPair(built, build(server, ca), certificate);
    } catch (IOException e) {
      ReferenceCountUtil.release(built);
      throw e;
    }
  }

  private static SslContext build(SslContextBuilder builder, X509Certificate ca)
      throws IOException {
    return builder
        .sslProvider(OpenSsl.isAvailable() ? SslProvider.OPENSSL_REFCNT : SslProvider.JDK)
        .protocols("TLSv1.3")
        .ciphers(CIPHERS)
        .trustManager(ca)
        // Host names are not checked: the backstay:// name in the certificate identifies the peer.
        .endpointIdentificationAlgorithm("")
        .build();
  }

  /**
   * Identifies the group member at the other end after the handshake.
   *
   * @throws CertificateException if the peer's certificate names no member
   */
  static Peer peer(SslHandler tls, String group)
      throws CertificateException, SSLPeerUnverifiedException {
    Peer peer = peerSubject(tls, group).peer();
    if (peer.role() == Role.CLIENT) {
      throw new CertificateException(
          "it belongs to %s, which may only use volumes over NBD".formatted(PeerUri.format(peer)));
    }
    return peer;
  }

  /**
   * The peer at the other end, after the handshake: a member of the group, or an NBD client
   * restricted to certain volumes.
   *
   * @throws CertificateException if its certificate names neither a member nor a client
   */
  public static CertificateSubject peerSubject(SslHandler tls, String group)
      throws CertificateException, SSLPeerUnverifiedException {
    CertificateSubject subject = CertificateSubject.fromCertificate(peerCertificate(tls));
    if (!subject.peer().group().equals(group)) {
      throw new CertificateException(
          "it was issued to %s, but this is group %s"
              .formatted(PeerUri.format(subject.peer()), group));
    }
    if (subject.peer().role() == Role.OPERATOR && subject.peer().name().equals(Peer.TEMPORAL)) {
      throw new CertificateException(
          "it belongs to the Temporal server and is valid only for Temporal");
    }
    return subject;
  }

  /** The certificate of the other end, after the handshake. */
  public static X509Certificate peerCertificate(SslHandler tls) throws SSLPeerUnverifiedException {
    return (X509Certificate) tls.engine().getSession().getPeerCertificates()[0];
  }

  SslHandler forClient(ByteBufAllocator allocator) {
    return handler(ContextPair::client, allocator);
  }

  public SslHandler forServer(ByteBufAllocator allocator) {
    return handler(ContextPair::server, allocator);
  }

  private SslHandler handler(Function<ContextPair, SslContext> side, ByteBufAllocator allocator) {
    try (var _ = lock.acquire()) {
      refresh();
      if (closed) throw new IllegalStateException("the network is closed");
      SslHandler handler = side.apply(current).newHandler(allocator);
      // Encrypts each write separately, so that its completion is reported immediately. If writes
      // were
      // merged, they would complete together, and their payloads would use memory for longer.
      handler.setWrapDataSize(0);
      handler.setHandshakeTimeoutMillis(HANDSHAKE_MILLIS_MAX);
      handler.setCloseNotifyFlushTimeoutMillis(CLOSE_NOTIFY_MILLIS_MAX);
      return handler;
    }
  }

  X509Certificate certificate() {
    try (var _ = lock.acquire()) {
      refresh();
      return current.certificate;
    }
  }

  private void refresh() {
    try {
      String found = credentials.changeStamp();
      if (found.equals(stamp)) return;
      stamp = found;
      ContextPair renewed = read(credentials);
      current.release();
      current = renewed;
      LOG.info(
          "certificate {} was renewed, valid until {}",
          credentials.certificate(),
          renewed.certificate.getNotAfter().toInstant());
    } catch (IOException e) {
      LOG.warn(
          "the new certificate files cannot be used; keeping the old ones: {}", e.getMessage());
    }
  }

  @Override
  public void close() {
    try (var _ = lock.acquire()) {
      if (!closed) current.release();
      closed = true;
    }
  }
}

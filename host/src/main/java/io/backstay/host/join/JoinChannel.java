package io.backstay.host.join;

import io.backstay.authority.PeerUri;
import io.backstay.model.Role;
import io.backstay.net.HostPort;
import io.backstay.pki.CertificateFiles;
import io.backstay.wire.Cbor;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.HexFormat;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;

/**
 * One request and response over TLS, between the first host and a new host that has no certificate
 * yet. Each message is a length (4 bytes) followed by JSON. The new host knows the fingerprint of
 * the group's authority, and accepts only that group's catalog certificate.
 */
public final class JoinChannel {
  static final String PROTOCOL = "TLSv1.3";
  private static final int MILLIS_MAX = 5_000;

  /** The timeout is long, because the first host tests connections before it responds. */
  private static final int RESPONSE_MILLIS_MAX = 90_000;

  private static final int REQUEST_BYTES_MAX = 64 << 10;
  private static final int RESPONSE_BYTES_MAX = 64 << 20;

  private JoinChannel() {}

  /**
   * @throws IOException if no host responds; the message says why
   */
  public static JoinResponse call(InvitationCode invitation, JoinRequest request)
      throws IOException {
    HostPort at = HostPort.parse(invitation.at());
    try (Socket plain = new Socket()) {
      plain.connect(new InetSocketAddress(at.host(), at.port()), MILLIS_MAX);
      SSLContext context = context(new KeyManager[0], new PinnedCaVerifier(invitation.authority()));
      try (SSLSocket socket =
          (SSLSocket) context.getSocketFactory().createSocket(plain, at.host(), at.port(), true)) {
        socket.setEnabledProtocols(new String[] {PROTOCOL});
        socket.setSoTimeout(RESPONSE_MILLIS_MAX);
        send(socket, request);
        return receive(socket, RESPONSE_BYTES_MAX, JoinResponse.class);
      }
    }
  }

  static JoinRequest receiveRequest(Socket socket) throws IOException {
    return receive(socket, REQUEST_BYTES_MAX, JoinRequest.class);
  }

  static void send(Socket socket, Object message) throws IOException {
    byte[] content = Cbor.jsonMapper().writeValueAsBytes(message);
    DataOutputStream out = new DataOutputStream(socket.getOutputStream());
    out.writeInt(content.length);
    out.write(content);
    out.flush();
  }

  private static <T> T receive(Socket socket, int bytesMax, Class<T> type) throws IOException {
    DataInputStream in = new DataInputStream(socket.getInputStream());
    int length = in.readInt();
    if (length < 0 || length > bytesMax)
      throw new IOException("a message of %d bytes".formatted(length));
    return Cbor.jsonMapper().readValue(in.readNBytes(length), type);
  }

  static SSLContext serverContext(Path certificate, Path key, Path authority) throws IOException {
    try {
      KeyStore own = KeyStore.getInstance("PKCS12");
      own.load(null, null);
      own.setKeyEntry(
          "own",
          CertificateFiles.readKey(key),
          new char[0],
          new X509Certificate[] {
            CertificateFiles.readCertificate(certificate),
            CertificateFiles.readCertificate(authority)
          });
      KeyManagerFactory keys =
          KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(own, new char[0]);
      return context(keys.getKeyManagers(), new PinnedCaVerifier(""));
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot accept connections from invited hosts: " + e, e);
    }
  }

  private static SSLContext context(KeyManager[] keys, X509TrustManager trust) throws IOException {
    try {
      SSLContext context = SSLContext.getInstance(PROTOCOL);
      context.init(keys, new TrustManager[] {trust}, null);
      return context;
    } catch (GeneralSecurityException e) {
      throw new IOException("no TLS: " + e, e);
    }
  }

  public static String certificateFingerprint(X509Certificate certificate)
      throws CertificateException {
    return sha256(certificate.getEncoded());
  }

  public static String sha256(byte[]... parts) {
    try {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      for (byte[] part : parts) digest.update(part);
      return HexFormat.of().formatHex(digest.digest());
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }

  /** Trusts only the catalog host of one group, whose authority has a known fingerprint. */
  private record PinnedCaVerifier(String authority) implements X509TrustManager {
    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type)
        throws CertificateException {
      X509Certificate issuer = chain[chain.length - 1];
      if (chain.length != 2 || !certificateFingerprint(issuer).equals(authority))
        throw new CertificateException(
            "the responding host does not belong to the group that issued the invitation");
      try {
        chain[0].verify(issuer.getPublicKey());
      } catch (GeneralSecurityException e) {
        throw new CertificateException(
            "the group's certificate authority did not issue this certificate", e);
      }
      chain[0].checkValidity();
      if (PeerUri.peer(chain[0]).role() != Role.CATALOG)
        throw new CertificateException(
            "%s is not the catalog of the group".formatted(PeerUri.peer(chain[0]).name()));
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type)
        throws CertificateException {
      throw new CertificateException(
          "unexpected client certificate from a joining host: " + Arrays.toString(chain));
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
      return new X509Certificate[0];
    }
  }
}

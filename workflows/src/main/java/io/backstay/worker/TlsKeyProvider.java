package io.backstay.worker;

import io.backstay.authority.Pem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedKeyManager;

/** Provides the key of a group member. The key is read from its files for each new connection. */
final class TlsKeyProvider extends X509ExtendedKeyManager {
  private static final String ALIAS = "member";

  private final TemporalClientConfig.TlsIdentity tlsIdentity;

  TlsKeyProvider(TemporalClientConfig.TlsIdentity tlsIdentity) {
    this.tlsIdentity = tlsIdentity;
  }

  @Override
  public X509Certificate[] getCertificateChain(String alias) {
    try {
      Path file = tlsIdentity.certificate();
      return new X509Certificate[] {
        Pem.parseCertificate(Files.readAllBytes(file), file.toString())
      };
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public PrivateKey getPrivateKey(String alias) {
    try {
      return Pem.parsePrivateKey(
          Files.readAllBytes(tlsIdentity.key()), tlsIdentity.key().toString());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public String chooseEngineClientAlias(String[] types, Principal[] issuers, SSLEngine engine) {
    return ALIAS;
  }

  @Override
  public String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) {
    return "EC".equals(type) ? ALIAS : null; // All our keys have this type.
  }

  @Override
  public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
    return ALIAS;
  }

  @Override
  public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
    return ALIAS;
  }

  @Override
  public String[] getClientAliases(String type, Principal[] issuers) {
    return new String[] {ALIAS};
  }

  @Override
  public String[] getServerAliases(String type, Principal[] issuers) {
    return new String[] {ALIAS};
  }
}

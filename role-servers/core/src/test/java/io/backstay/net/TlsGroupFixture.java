package io.backstay.net;

import io.backstay.model.Role;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.Network;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;

/** A group with its own CA, and its members' networks, which are all closed together. */
public final class TlsGroupFixture implements AutoCloseable {
  public static final String ANY_PORT = "127.0.0.1:0";

  private final String name;
  private final Path directory;
  private final CertificateAuthority ca;
  private final ArrayDeque<NettyNetwork> networks = new ArrayDeque<>();

  public TlsGroupFixture(String name, Path directory) throws IOException {
    this(name, directory, Env.system());
  }

  /**
   * @param env the CA's clock; if it is in the past, the certificates have expired
   */
  public TlsGroupFixture(String name, Path directory, Env env) throws IOException {
    this.name = name;
    this.directory = directory;
    this.ca = CertificateAuthority.create(directory, name, env);
  }

  public CertificateAuthority ca() {
    return ca;
  }

  public TlsCredentials credentials(String member, Role role) throws IOException {
    CertificateFiles files = ca.issue(member, role, directory);
    return new TlsCredentials(name, files.certificate(), files.key(), ca.certificateFile());
  }

  public NettyNetwork network(String member, Role role) throws IOException {
    return network(credentials(member, role), NetworkLimits.DEFAULT);
  }

  NettyNetwork network(TlsCredentials credentials, NetworkLimits limits) throws IOException {
    NettyNetwork network = new NettyNetwork(credentials, Env.system(), limits);
    networks.push(network);
    return network;
  }

  @Override
  public void close() {
    while (!networks.isEmpty()) networks.pop().close();
  }

  /** Both ends of one connection. */
  record ChannelPair(Channel client, Channel server) {
    static ChannelPair connect(Network from, Network.Listener to)
        throws IOException, InterruptedException {
      Channel client = from.connect(to.address());
      return new ChannelPair(client, to.accept());
    }
  }
}

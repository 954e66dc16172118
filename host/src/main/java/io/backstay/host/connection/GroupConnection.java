package io.backstay.host.connection;

import io.backstay.authority.Signer;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.device.FileDirectory;
import io.backstay.host.group.ActiveHostStatus;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.host.group.Version;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.net.NettyNetwork;
import io.backstay.net.TlsCredentials;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.server.GroupDialer;
import io.backstay.server.HelloHandshake;
import io.backstay.server.RemoteServerClient;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalClientConfig;
import io.backstay.worker.TemporalRunClient;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.security.cert.X509Certificate;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** One command's connections to the group's servers and to Temporal, each opened on first use. */
public final class GroupConnection implements GroupController.Connector, Closeable {
  private static final int LISTENER_MILLIS_MAX = 3_000;

  private final GroupLayout layout;
  private final Env env;
  private final Optional<String> identity;
  private Optional<NettyNetwork> network = Optional.empty();
  private Optional<GroupDialer> dialer = Optional.empty();
  private Optional<RemoteServerClient> serverRpc = Optional.empty();

  /** By address. A connection stays open after Temporal has moved, as other threads may use it. */
  private final Map<String, TemporalRunClient> runClients = new HashMap<>();

  private boolean hasLocated;

  public GroupConnection(GroupLayout layout, Env env) {
    this(layout, env, Optional.empty());
  }

  /**
   * @param identity a server of this host, whose certificate is used instead of the default one
   */
  public GroupConnection(GroupLayout layout, Env env, Optional<String> identity) {
    this.identity = identity;
    this.layout = layout;
    this.env = env;
  }

  /** The group's servers, accessed with the operator's certificate. */
  @Override
  public synchronized ServerRpc serverRpc(GroupConfigFile group) throws IOException {
    if (serverRpc.isEmpty()) {
      OperatorCredentials files = files(group);
      network =
          Optional.of(
              new NettyNetwork(
                  new TlsCredentials(group.group(), files.certificate(), files.key(), files.ca()),
                  env));
      HelloHandshake hello =
          new HelloHandshake(
              group.group(),
              files.name(),
              Version.fullVersion(),
              () -> serverRpc.flatMap(RemoteServerClient::groupHistoryId),
              env);
      dialer = Optional.of(new GroupDialer(network.get(), hello));
      serverRpc =
          Optional.of(
              new RemoteServerClient(
                  group.group(),
                  group.firstHostCatalogNode().address(),
                  dialer.get(),
                  GroupConnection::read,
                  FileDirectory.openShared(layout.operatorDirectory()),
                  env));
      serverRpc.get().setCatalogFallback(() -> newestCopy(group));
    }
    return serverRpc.get();
  }

  private Optional<CatalogCopy> newestCopy(GroupConfigFile group) {
    try {
      return new CatalogCopyFinder(layout, group.group())
          .newest()
          .map(CatalogCopyFinder.StoredCopy::copy);
    } catch (IOException e) {
      return Optional
          .empty(); // The command falls back on its cached copy of the catalog and shows the copy's
      // age.
    }
  }

  private OperatorCredentials files(GroupConfigFile group) throws IOException {
    if (identity.isPresent())
      return OperatorCredentials.readOnlyFromServerCertificate(layout, identity.get());
    if (group.isFirstHost()) return operatorCredentials();
    return operatorCredentials().exist()
        ? OperatorCredentials.ofRemoteOperator(layout)
        : OperatorCredentials.readOnlyFromServerCertificate(layout, group);
  }

  /**
   * Connects to a server at its address, even if the server is not in the catalog.
   *
   * @throws UnreachableException with the reason if this fails
   */
  @Override
  public X509Certificate fetchCertificate(GroupConfigFile group, ServerRecord server)
      throws IOException, InterruptedException {
    serverRpc(group);
    try (Channel channel = dialer.orElseThrow().dial(server.name(), server.address())) {
      return channel.peerCertificate().orElseThrow();
    }
  }

  @Override
  public Optional<String> findTakeoverCatalog(GroupConfigFile group)
      throws IOException, InterruptedException {
    serverRpc(group);
    RemoteServerClient asked = serverRpc.orElseThrow();
    try {
      boolean answers = !asked.fetchCatalog().isCopy();
      boolean isOther =
          asked.catalogCopyStatus().filter(info -> info.other().isPresent()).isPresent();
      return answers || isOther ? Optional.of(asked.catalogAddress()) : Optional.empty();
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  /** The Java API of the group. The client shares these connections and opens no others. */
  public GroupClient client(GroupConfigFile group) {
    return new GroupClient(new LazyConnection(group), new LocalHostProbe(layout, group));
  }

  /** Connects lazily, because a command that only waits for a run may never need the servers. */
  private final class LazyConnection implements ClientConnection, ServerRpc {
    private final GroupConfigFile file;

    LazyConnection(GroupConfigFile file) {
      this.file = file;
    }

    @Override
    public String groupId() {
      return file.group();
    }

    @Override
    public String firstCatalogNodeName() {
      return file.firstHostCatalogNode().name();
    }

    @Override
    public ServerRpc serverRpc() {
      return this;
    }

    @Override
    public boolean isCatalogReplicated() {
      return membership().isCatalogReplicated();
    }

    @Override
    public TemporalRunClient temporalRunClient() throws UnreachableException {
      return GroupConnection.this.runClient(afterMove());
    }

    /**
     * The group's configuration, read again if 'temporal move' has switched the group to another
     * Temporal server since this command started.
     */
    private GroupConfigFile afterMove() {
      Optional<String> named = membership().active().flatMap(ActiveTemporalHost::external);
      if (named.isEmpty() || named.equals(file.temporal().externalAddress())) return file;
      try {
        GroupConfigFile present = GroupConfigFile.read(layout);
        return named.equals(present.temporal().externalAddress()) ? present : file;
      } catch (IOException e) {
        return file;
      }
    }

    private Membership membership() {
      synchronized (GroupConnection.this) {
        return serverRpc.map(RemoteServerClient::membership).orElse(Membership.UNKNOWN);
      }
    }

    @Override
    public Signer signer() throws IOException {
      requireKey(file);
      return operatorCredentials().signing().load();
    }

    @Override
    public Env env() {
      return env;
    }

    @Override
    public Reply call(String server, Command command) throws IOException, InterruptedException {
      return GroupConnection.this.serverRpc(file).call(server, command);
    }

    @Override
    public Channel openChannel(String server)
        throws BackstayException, IOException, InterruptedException {
      return GroupConnection.this.serverRpc(file).openChannel(server);
    }

    @Override
    public CatalogView fetchCatalog() throws IOException, InterruptedException {
      return GroupConnection.this.serverRpc(file).fetchCatalog();
    }
  }

  private void requireKey(GroupConfigFile group) throws UnreachableException {
    if (operatorCredentials().exist()) return;
    throw new UnreachableException(
        "this host has no operator key; run the command on host "
            + group.firstHostCatalogNode().addressHost(),
        new NoOperatorKeyException(group.firstHostCatalogNode().addressHost()));
  }

  /**
   * Reads a record without checking its signature, because the check would take a third of a short
   * command's run time. This is safe here: the record came from the catalog over TLS, or from the
   * operator's own directory, and it is only displayed or used to find names.
   */
  private static VolumeRecord read(SignedContent record) throws BackstayException {
    try {
      return Cbor.decodeVolumeRecord(record);
    } catch (MalformedFrameException e) {
      throw ErrorCode.CORRUPT.exception("a record cannot be read: " + e.getMessage());
    }
  }

  /**
   * @throws UnreachableException immediately if nothing listens at Temporal's address; the SDK
   *     would retry for many seconds
   */
  @Override
  public synchronized TemporalRunClient runClient(GroupConfigFile group)
      throws UnreachableException {
    requireKey(group);
    GroupConfigFile found = configWithCurrentTemporal(group);
    GroupConfigFile.TemporalEndpoint place = found.temporal();
    if (!runClients.containsKey(place.address())) {
      requireListener(place.address());
      runClients.put(
          place.address(),
          TemporalRunClient.create(
              operatorCredentials().temporalClientConfig(layout, found),
              place.namespace(),
              group.group(),
              env));
    }
    return runClients.get(place.address());
  }

  /**
   * The group file with the present address of the group's own Temporal server. The first call asks
   * the catalog; later ones use the newest records that this connection has seen.
   */
  public synchronized GroupConfigFile configWithCurrentTemporal(GroupConfigFile group)
      throws UnreachableException {
    try {
      boolean isFixed =
          !group.temporal().usesGroupCertificate()
              || group.isFirstHost() && ActiveHostStatus.read(layout, group).active().isEmpty();
      if (isFixed) return group;
      ServerRpc asked = serverRpc(group);
      if (!hasLocated) asked.fetchCatalog();
      hasLocated = true;
      return group.with(
          group
              .temporal()
              .withAddress(
                  serverRpc
                      .orElseThrow()
                      .membership()
                      .temporalAddress(group.temporal().address())));
    } catch (IOException e) {
      throw new UnreachableException(e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new UnreachableException("interrupted", e);
    }
  }

  /** Checks that a new group may use this namespace of an existing Temporal server. */
  public void requireFreeNamespace(String address, String namespace)
      throws BackstayException, UnreachableException {
    requireListener(address);
    try (TemporalRunClient asking =
        TemporalRunClient.create(
            TemporalClientConfig.unauthenticated(address), namespace, "", env)) {
      asking.requireOwnNamespace();
    }
  }

  private static void requireListener(String address) throws UnreachableException {
    try {
      connect(address);
    } catch (IOException e) {
      throw new UnreachableException("Temporal at " + address + ": " + e.getMessage(), e);
    }
  }

  /** Whether any process listens at this address. */
  public static boolean isListening(String address) {
    try {
      connect(address);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private static void connect(String address) throws IOException {
    int colon = address.lastIndexOf(':');
    try (Socket socket = new Socket()) {
      socket.connect(
          new InetSocketAddress(
              address.substring(0, colon), Integer.parseInt(address.substring(colon + 1))),
          LISTENER_MILLIS_MAX);
    }
  }

  public OperatorCredentials operatorCredentials() {
    return OperatorCredentials.ofFirstHostOperator(layout);
  }

  @Override
  public synchronized void close() {
    runClients.values().forEach(TemporalRunClient::close);
    serverRpc.ifPresent(RemoteServerClient::close);
    network.ifPresent(NettyNetwork::close);
  }
}

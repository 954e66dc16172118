package io.backstay.host.connection;

import io.backstay.authority.Signer;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.Connection;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.device.FileDirectory;
import io.backstay.host.group.ActiveRole;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.group.Version;
import io.backstay.host.supervisor.Group;
import io.backstay.model.ActiveHost;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.net.Credentials;
import io.backstay.net.NettyNetwork;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.server.GroupDialer;
import io.backstay.server.HelloHandshake;
import io.backstay.server.RemoteServers;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
import io.backstay.worker.TemporalAccess;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.security.cert.X509Certificate;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** One command's connections to the group's servers and to Temporal, each opened on first use. */
public final class GroupConnection implements Group.Opening, Closeable {
  private static final int LISTENER_MILLIS_MAX = 3_000;

  private final Layout layout;
  private final Time time;
  private final Optional<String> identity;
  private Optional<NettyNetwork> network = Optional.empty();
  private Optional<GroupDialer> dialer = Optional.empty();
  private Optional<RemoteServers> servers = Optional.empty();

  /** By address. A connection stays open after Temporal has moved, as other threads may use it. */
  private final Map<String, Runs> runs = new HashMap<>();

  private boolean hasLocated;

  public GroupConnection(Layout layout, Time time) {
    this(layout, time, Optional.empty());
  }

  /**
   * @param identity a server of this host, whose certificate is used instead of the default one
   */
  public GroupConnection(Layout layout, Time time, Optional<String> identity) {
    this.identity = identity;
    this.layout = layout;
    this.time = time;
  }

  /** The group's servers, accessed with the operator's certificate. */
  @Override
  public synchronized Servers servers(GroupFile group) throws IOException {
    if (servers.isEmpty()) {
      OperatorFiles files = files(group);
      network =
          Optional.of(
              new NettyNetwork(
                  new Credentials(group.group(), files.certificate(), files.key(), files.ca()),
                  time));
      HelloHandshake hello =
          new HelloHandshake(
              group.group(),
              files.name(),
              Version.software(),
              () -> servers.flatMap(RemoteServers::history),
              time);
      dialer = Optional.of(new GroupDialer(network.get(), hello));
      servers =
          Optional.of(
              new RemoteServers(
                  group.group(),
                  group.catalog().address(),
                  dialer.get(),
                  GroupConnection::read,
                  FileDirectory.at(layout.operator()),
                  time));
      servers.get().fallBackOn(() -> newestCopy(group));
    }
    return servers.get();
  }

  private Optional<CatalogCopy> newestCopy(GroupFile group) {
    try {
      return new CatalogCopies(layout, group.group()).newest().map(CatalogCopies.Found::copy);
    } catch (IOException e) {
      return Optional
          .empty(); // The command falls back on its cached copy of the catalog and shows the copy's
      // age.
    }
  }

  private OperatorFiles files(GroupFile group) throws IOException {
    if (identity.isPresent()) return OperatorFiles.ofServer(layout, identity.get());
    if (group.isOfFirstHost()) return operator();
    return operator().exist()
        ? OperatorFiles.ofAnother(layout)
        : OperatorFiles.ofServer(layout, group);
  }

  /**
   * Connects to a server at its address, even if the server is not in the catalog.
   *
   * @throws UnreachableException with the reason if this fails
   */
  @Override
  public X509Certificate certificate(GroupFile group, ServerRecord server)
      throws IOException, InterruptedException {
    servers(group);
    try (Channel channel = dialer.orElseThrow().dial(server.name(), server.address())) {
      return channel.certificate().orElseThrow();
    }
  }

  @Override
  public Optional<String> otherCatalog(GroupFile group) throws IOException, InterruptedException {
    servers(group);
    RemoteServers asked = servers.orElseThrow();
    try {
      boolean answers = !asked.catalog().isCopy();
      boolean isOther = asked.facts().filter(facts -> facts.other().isPresent()).isPresent();
      return answers || isOther ? Optional.of(asked.catalogAddress()) : Optional.empty();
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  /** The Java API of the group. The client shares these connections and opens no others. */
  public GroupClient client(GroupFile group) {
    return new GroupClient(new OfGroup(group), new LocalProbe(layout, group));
  }

  /** Connects lazily, because a command that only waits for a run may never need the servers. */
  private final class OfGroup implements Connection, Servers {
    private final GroupFile file;

    OfGroup(GroupFile file) {
      this.file = file;
    }

    @Override
    public String group() {
      return file.group();
    }

    @Override
    public String catalogName() {
      return file.catalog().name();
    }

    @Override
    public Servers servers() {
      return this;
    }

    @Override
    public boolean isReplicated() {
      return membership().isReplicated();
    }

    @Override
    public Runs runs() throws UnreachableException {
      return GroupConnection.this.runs(afterMove());
    }

    /**
     * The group's configuration, read again if 'temporal move' has switched the group to another
     * Temporal server since this command started.
     */
    private GroupFile afterMove() {
      Optional<String> named = membership().active().flatMap(ActiveHost::external);
      if (named.isEmpty() || named.equals(file.temporal().external())) return file;
      try {
        GroupFile present = GroupFile.read(layout);
        return named.equals(present.temporal().external()) ? present : file;
      } catch (IOException e) {
        return file;
      }
    }

    private Membership membership() {
      synchronized (GroupConnection.this) {
        return servers.map(RemoteServers::membership).orElse(Membership.UNKNOWN);
      }
    }

    @Override
    public Signer signer() throws IOException {
      requireKey(file);
      return operator().signing().load();
    }

    @Override
    public Time time() {
      return time;
    }

    @Override
    public Reply call(String server, Command command) throws IOException, InterruptedException {
      return GroupConnection.this.servers(file).call(server, command);
    }

    @Override
    public Channel open(String server) throws RefusedException, IOException, InterruptedException {
      return GroupConnection.this.servers(file).open(server);
    }

    @Override
    public CatalogView catalog() throws IOException, InterruptedException {
      return GroupConnection.this.servers(file).catalog();
    }
  }

  private void requireKey(GroupFile group) throws UnreachableException {
    if (operator().exist()) return;
    throw new UnreachableException(
        "this host has no operator key; run the command on host " + group.catalog().host(),
        new NoOperatorKeyException(group.catalog().host()));
  }

  /**
   * Reads a record without checking its signature, because the check would take a third of a short
   * command's run time. This is safe here: the record came from the catalog over TLS, or from the
   * operator's own directory, and it is only displayed or used to find names.
   */
  private static ProtectionRecord read(Signed record) throws RefusedException {
    try {
      return Cbor.volume(record);
    } catch (MalformedFrameException e) {
      throw new RefusedException(RefusalCode.CORRUPT, "a record cannot be read: " + e.getMessage());
    }
  }

  /**
   * @throws UnreachableException immediately if nothing listens at Temporal's address; the SDK
   *     would retry for many seconds
   */
  @Override
  public synchronized Runs runs(GroupFile group) throws UnreachableException {
    requireKey(group);
    GroupFile found = located(group);
    GroupFile.TemporalPlace place = found.temporal();
    if (!runs.containsKey(place.address())) {
      requireListener(place.address());
      runs.put(
          place.address(),
          Runs.connect(operator().temporal(layout, found), place.namespace(), group.group(), time));
    }
    return runs.get(place.address());
  }

  /**
   * The group file with the present address of the group's own Temporal server (rule C3). The first
   * call asks the catalog; later ones use the newest records that this connection has seen.
   */
  public synchronized GroupFile located(GroupFile group) throws UnreachableException {
    try {
      boolean isFixed =
          !group.temporal().hasOwnCertificate()
              || group.isOfFirstHost() && ActiveRole.read(layout, group).active().isEmpty();
      if (isFixed) return group;
      Servers asked = servers(group);
      if (!hasLocated) asked.catalog();
      hasLocated = true;
      return group.with(
          group
              .temporal()
              .at(servers.orElseThrow().membership().temporalAddress(group.temporal().address())));
    } catch (IOException e) {
      throw new UnreachableException(e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new UnreachableException("interrupted", e);
    }
  }

  /** Checks that a new group may use this namespace of an existing Temporal server. */
  public void requireFree(String address, String namespace)
      throws RefusedException, UnreachableException {
    requireListener(address);
    try (Runs asking = Runs.connect(TemporalAccess.open(address), namespace, "", time)) {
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
  public static boolean listens(String address) {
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

  public OperatorFiles operator() {
    return OperatorFiles.of(layout);
  }

  @Override
  public synchronized void close() {
    runs.values().forEach(Runs::close);
    servers.ifPresent(RemoteServers::close);
    network.ifPresent(NettyNetwork::close);
  }
}

package io.backstay.command;

import io.backstay.device.FileDirectory;
import io.backstay.group.CatalogCopies;
import io.backstay.group.GroupFile;
import io.backstay.group.Layout;
import io.backstay.group.OperatorFiles;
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
import io.backstay.status.StatusReport;
import io.backstay.status.Survey;
import io.backstay.supervisor.Group;
import io.backstay.terminal.NoOperatorKeyException;
import io.backstay.terminal.Version;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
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
import java.util.Optional;

/**
 * The connections of one command to the servers of the group and to Temporal. Each is opened when
 * it is first needed.
 */
public final class GroupConnection implements Group.Opening, Closeable {
  private static final int LISTENER_MILLIS_MAX = 3_000;

  private final Layout layout;
  private final Time time;
  private Optional<NettyNetwork> network = Optional.empty();
  private Optional<GroupDialer> dialer = Optional.empty();
  private Optional<RemoteServers> servers = Optional.empty();
  private Optional<Runs> runs = Optional.empty();

  public GroupConnection(Layout layout, Time time) {
    this.layout = layout;
    this.time = time;
  }

  /** The group's servers, called with the operator's certificate. */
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
      return Optional.empty(); // The command's own copy is still there, and shown with its age.
    }
  }

  private OperatorFiles files(GroupFile group) throws IOException {
    if (group.isOfFirstHost()) return operator();
    return operator().exist()
        ? OperatorFiles.ofAnother(layout)
        : OperatorFiles.ofServer(layout, group);
  }

  /**
   * Connects to a server at its address, even if the catalog does not know it.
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
      boolean isOther = asked.facts().filter(its -> its.other().isPresent()).isPresent();
      return answers || isOther ? Optional.of(asked.catalogAddress()) : Optional.empty();
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  /**
   * Like {@link #servers}, but connects only at the first call. A command that only waits for a run
   * may never need it.
   */
  Servers serversWhenNeeded(GroupFile group) {
    return new Servers() {
      @Override
      public Reply call(String server, Command command) throws IOException, InterruptedException {
        return servers(group).call(server, command);
      }

      @Override
      public CatalogView catalog() throws IOException, InterruptedException {
        return servers(group).catalog();
      }
    };
  }

  /**
   * Reads a record without checking its signature, which would take a third of the time of a short
   * command. That is safe here: the record came from the catalog by TLS, or from the operator's own
   * directory, and it is only displayed or used to find names.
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
    if (!operator().exist())
      throw new UnreachableException(
          "this host has no operator's key; give the command on host %s"
              .formatted(group.catalog().host()),
          new NoOperatorKeyException(group.catalog().host()));
    if (runs.isEmpty()) {
      GroupFile found = group.isOfOperator() ? following(group) : group;
      GroupFile.TemporalPlace place = found.temporal();
      requireListener(place.address());
      runs =
          Optional.of(
              Runs.connect(
                  operator().temporal(layout, found), place.namespace(), group.group(), time));
    }
    return runs.get();
  }

  /**
   * An operator's own machine has no supervisor that notices when the catalog gets another address,
   * or when another host takes over (rules N6, N8).
   */
  private GroupFile following(GroupFile group) throws UnreachableException {
    try {
      Optional<ServerRecord> catalog = servers(group).catalog().server(group.catalog().name());
      return catalog.map(group::following).orElse(group);
    } catch (IOException e) {
      throw new UnreachableException(e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new UnreachableException("interrupted", e);
    }
  }

  /** Asks all servers and evaluates their answers. */
  public StatusReport survey(GroupFile group) throws IOException, InterruptedException {
    return new Survey(layout, group, servers(group), temporal(group), time).take();
  }

  /** Checks Temporal: if it can list a run, it serves the namespace. */
  private Survey.TemporalProbe temporal(GroupFile group) {
    return () -> {
      try {
        runs(group).requireOwnNamespace();
      } catch (RefusedException e) {
        throw new UnreachableException(e.getMessage(), e);
      }
      runs(group).list(Optional.empty(), Runs.Which.OPEN, 1);
    };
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

  /** What the catalog stores, with the versions that a change of a server has to name. */
  public static Reply.CatalogRecords records(Servers servers, String catalog)
      throws IOException, InterruptedException, RefusedException {
    if (accepted(servers.call(catalog, new Command.ReadCatalog()))
        instanceof Reply.CatalogRecords records) return records;
    throw new IOException(catalog + " did not send its records");
  }

  /** Returns the reply, or throws its refusal. */
  public static Reply accepted(Reply reply) throws RefusedException {
    if (reply instanceof Reply.Refused refused) throw new RefusedException(refused.refusal());
    return reply;
  }

  @Override
  public synchronized void close() {
    runs.ifPresent(Runs::close);
    servers.ifPresent(RemoteServers::close);
    network.ifPresent(NettyNetwork::close);
  }
}

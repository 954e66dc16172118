package io.backstay.cli.host;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.authority.Pem;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.ConsoleAddressOptions;
import io.backstay.cli.command.PoolOptions;
import io.backstay.client.connection.CommandError;
import io.backstay.device.FileDirectory;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.device.ProgramRunner;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.host.group.KitCopyStore;
import io.backstay.host.group.PoolCreator;
import io.backstay.host.group.PoolDiskOptions;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.group.ReceivedInvitationFile;
import io.backstay.host.group.ServerNameAllocator;
import io.backstay.host.join.InvitationCode;
import io.backstay.host.join.JoinChannel;
import io.backstay.host.join.JoinRequest;
import io.backstay.host.join.JoinResponse;
import io.backstay.host.kit.ArchiveKeyStore;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.net.HostPort;
import io.backstay.pki.CertificateFiles;
import io.backstay.pki.CertificateRequest;
import io.backstay.server.OperatorKeyStore;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.ConnectException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code join}: adds servers on this host to a group that was created on another host. If the
 * command is interrupted, run it again to resume.
 */
@Command(
    name = "join",
    description =
        "Join another host's group, using the line that 'backstay host invite' printed there."
            + " Starts the servers listed in the invitation, and checks that the hosts can reach"
            + " each other. Exit code 3: some connections do not work. Afterwards, 'backstay up'"
            + " and 'backstay down' start and stop this host's servers.",
    footer = {"  backstay join bk2.eyJob3N0Ijoi", "  backstay join - < invitation"})
public final class JoinCommand extends CliCommand {
  private static final Duration LISTENING_MAX = Duration.ofSeconds(15);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  @Parameters(
      paramLabel = "LINE",
      arity = "0..1",
      description = "The invitation. '-' reads it from stdin, so that other users cannot see it.")
  private String line;

  @Option(
      names = "--listen",
      paramLabel = "IP",
      description =
          "IP address that the servers listen on. Default: all of this host's" + " addresses.")
  private String listen = HostNetworkConfig.WILDCARD_ADDRESS;

  @Option(
      names = "--offered",
      hidden = true,
      description = "Use the invitation that 'catalog add' has sent. The supervisor does this.")
  private boolean offered;

  @Option(
      names = "--while",
      hidden = true,
      paramLabel = "PID",
      description = "Stop this host's servers when the specified process exits.")
  private Optional<Long> ownerPid = Optional.empty();

  @Mixin private ConsoleAddressOptions console;
  @Mixin private PoolOptions pool;

  /**
   * @param unreached the connections that failed, each with its reason
   */
  record Result(
      String group,
      String host,
      List<ServerRecord> servers,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> unreached) {}

  @Override
  public Integer call() throws Exception {
    GroupLayout layout = cliContext.layout();
    if (offered) {
      GroupConfigFile own = GroupConfigFile.read(layout);
      line = ReceivedInvitationFile.consume(layout, own);
      listen = own.hosts().orElseThrow().listen();
    }
    if (line == null)
      throw new IllegalArgumentException("specify the invitation, or '-' to read it from stdin");
    InvitationCode invitation = InvitationCode.parse(line.equals("-") ? firstLine() : line);
    Optional<GroupConfigFile> present = existingGroup(layout);
    if (present.isPresent()) requireMatchingInvitation(present.get(), invitation, layout);
    PoolDiskOptions disks = pool.options();
    // Check the disks before the first request, which binds the invitation to this host.
    PoolCreator pools =
        PoolCreator.plan(
            layout,
            ServerNameAllocator.namesOfRole(Role.ARCHIVE, invitation.servers()),
            disks,
            new LinuxPoolMounts(new ProgramRunner("")));
    if (present.isPresent()) pools.create(present.get(), cliContext.env());
    layout.createDirectories();
    JoinRequest request = request(invitation, layout, present);
    JoinResponse.HostBootstrap hostBootstrap =
        sendRequest(invitation, request).welcome().orElseThrow();
    GroupConfigFile joined = write(hostBootstrap, invitation, layout, present);
    console
        .options()
        .requireUsable(
            joined.servers(Role.GATEWAY).size(),
            List.copyOf(joined.consoles().values()),
            cliContext.env().now());
    GroupController group = cliContext.localGroup().controller();
    group.prepareJoin(joined, cliContext::printProgress);
    try (GroupConnection connection = new GroupConnection(layout, cliContext.env())) {
      GroupStartOptions options =
          new GroupStartOptions(Optional.empty(), Optional.empty(), ownerPid);
      group.up(options.with(console.options()).with(disks), connection, cliContext::printProgress);
      byte[] kit = Base64.getDecoder().decode(hostBootstrap.kit());
      for (ServerRecord server : hostBootstrap.own())
        if (server.role() == Role.ARCHIVE) KitCopyStore.store(layout, server.name(), kit);
      // Register first: other servers accept only servers listed in the catalog.
      Map<String, String> unreachedFromThere =
          sendRequest(invitation, request.asServing()).unreached();
      SortedMap<String, String> unreached =
          unreachableServers(connection, joined, hostBootstrap.others());
      unreachedFromThere.forEach((server, reason) ->
          unreached.put(
              "%s from %s".formatted(server, hostBootstrap.catalog().addressHost()), reason));
      connection
          .serverRpc(joined)
          .fetchCatalog(); // cache the catalog, so that 'status' works if the first host becomes
      // unreachable
      Result response = new Result(joined.group(), joined.host(), hostBootstrap.own(), unreached);
      cliContext
          .output()
          .printObject(response, () -> text(response, hostBootstrap.catalog().addressHost()));
      if (unreached.isEmpty()) return 0;
      cliContext.output().printError(failure(unreached));
      return CommandError.EXIT_PARTIAL;
    }
  }

  private String firstLine() throws IOException {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(cliContext.in(), StandardCharsets.UTF_8));
    return Optional.ofNullable(in.readLine()).orElse("");
  }

  private static Optional<GroupConfigFile> existingGroup(GroupLayout layout)
      throws IOException, BackstayException {
    if (!layout.exists()) return Optional.empty();
    GroupConfigFile group = GroupConfigFile.read(layout);
    if (!group.isFirstHost()) return Optional.of(group);
    throw ErrorCode.NOT_EMPTY
        .exception("this host already has a group of its own")
        .attempted("join another group using the directory " + layout.directory())
        .found("group " + group.group())
        .next("choose an empty directory: backstay --dir DIRECTORY join LINE");
  }

  /** Must run before the first request, because that request binds the invitation to this host. */
  private static void requireMatchingInvitation(
      GroupConfigFile present, InvitationCode invitation, GroupLayout layout)
      throws IOException, BackstayException, CertificateException {
    Path authority = layout.caDirectory().resolve("ca.crt");
    String attempted = "join as " + invitation.host();
    if (!JoinChannel.certificateFingerprint(
            Pem.parseCertificate(Files.readAllBytes(authority), authority.toString()))
        .equals(invitation.authority()))
      throw ErrorCode.WRONG_GROUP
          .exception("this host belongs to another group")
          .attempted(attempted)
          .found("group " + present.group())
          .next("choose an empty directory: backstay --dir DIRECTORY join LINE");
    if (!present.host().equals(invitation.host()))
      throw ErrorCode.WRONG_STATE
          .exception("the invitation is for another host")
          .attempted(attempted)
          .found("this host already belongs to the group as " + present.host())
          .next("paste the line on %s; the invitation is still valid".formatted(invitation.host()));
  }

  /** The servers' TLS keys are created here and never leave this host. */
  private static JoinRequest request(
      InvitationCode invitation, GroupLayout layout, Optional<GroupConfigFile> present)
      throws IOException {
    Map<String, ServerRecord> known =
        present.stream()
            .flatMap(group -> group.servers().stream())
            .collect(Collectors.toMap(ServerRecord::name, server -> server));
    Set<Integer> taken = new HashSet<>(present.map(GroupConfigFile::ports).orElse(Set.of()));
    Deque<Integer> free =
        new ArrayDeque<>(HostNetworkConfig.findFreePorts(2 * invitation.servers().size(), taken));
    SortedMap<String, JoinRequest.JoiningServer> servers = new TreeMap<>();
    for (String name : invitation.servers()) {
      Optional<ServerRecord> existing = Optional.ofNullable(known.get(name));
      boolean isNode = !ServerNameAllocator.namesOfRole(Role.CATALOG, List.of(name)).isEmpty();
      Optional<Integer> port =
          existing
              .map(server -> GroupConfigFile.parsePort(server.address()))
              .or(() -> present.filter(_ -> isNode).flatMap(JoinCommand::catalogPort));
      Optional<JoinRequest.NodeCertificateRequests> keys = Optional.empty();
      if (isNode)
        keys =
            Optional.of(
                new JoinRequest.NodeCertificateRequests(
                    base64(
                        CertificateRequest.createForSigningKey(
                            name, layout.certificatesDirectory())),
                    base64(
                        CertificateRequest.create(
                            ProcessSpec.TEMPORAL, layout.certificatesDirectory()))));
      servers.put(
          name,
          new JoinRequest.JoiningServer(
              base64(CertificateRequest.create(name, layout.certificatesDirectory())),
              port.orElseGet(free::removeFirst),
              existing
                  .map(server -> GroupConfigFile.parsePort(server.metricsAddress()))
                  .orElseGet(free::removeFirst),
              keys));
    }
    return new JoinRequest(invitation.host(), invitation.secret(), servers, false);
  }

  /**
   * A node uses the first host's port if it can. A host whose copy of the catalog predates the node
   * then still finds it, by trying that port on every host.
   */
  private static Optional<Integer> catalogPort(GroupConfigFile group) {
    return Optional.of(GroupConfigFile.parsePort(group.firstHostCatalogNode().address()))
        .filter(group.hosts().orElseThrow()::isPortFree);
  }

  private static String base64(byte[] request) {
    return Base64.getEncoder().encodeToString(request);
  }

  private JoinResponse sendRequest(InvitationCode invitation, JoinRequest request)
      throws BackstayException, InterruptedException {
    try {
      JoinResponse response = callWithRetry(invitation, request);
      if (response.error().isPresent()) throw new BackstayException(response.error().get());
      return response;
    } catch (IOException e) {
      throw ErrorCode.UNREACHABLE
          .exception("the first host of the group does not answer")
          .attempted("ask %s to join".formatted(invitation.at()))
          .found(String.valueOf(e.getMessage()))
          .next(
              "check for a firewall between the two hosts, and make sure that the"
                  + " invitation is less than an hour old; then repeat the command");
    }
  }

  /** The first host may not be ready until a few seconds after it prints the invitation. */
  private JoinResponse callWithRetry(InvitationCode invitation, JoinRequest request)
      throws IOException, InterruptedException {
    long end = cliContext.env().nanoTime() + LISTENING_MAX.toNanos();
    while (true) {
      try {
        return JoinChannel.call(invitation, request);
      } catch (ConnectException e) {
        if (cliContext.env().nanoTime() - end > 0) throw e;
        cliContext.env().sleep(POLL_INTERVAL);
      }
    }
  }

  private GroupConfigFile write(
      JoinResponse.HostBootstrap hostBootstrap,
      InvitationCode invitation,
      GroupLayout layout,
      Optional<GroupConfigFile> present)
      throws IOException {
    for (Path directory : List.of(layout.caDirectory(), layout.operatorDirectory()))
      Files.createDirectories(directory);
    CertificateFiles.writeAtomically(
        layout.caDirectory().resolve("ca.crt"), bytes(hostBootstrap.authority()));
    if (hostBootstrap.cluster().isPresent())
      CertificateFiles.writeAtomically(
          layout.temporalClusterCaFile(), bytes(hostBootstrap.cluster().get()));
    for (ServerRecord server : hostBootstrap.own())
      new OperatorKeyStore(FileDirectory.openOrCreate(layout.serverDirectory(server.name())))
          .write(hostBootstrap.operators());
    new ArchiveKeyStore(layout.directory()).importKeys(hostBootstrap.archiveKeys());
    for (var certificate : hostBootstrap.certificates().entrySet())
      CertificateFiles.writeAtomically(
          layout
              .certificatesDirectory()
              .resolve(Names.requireValid("server", certificate.getKey()) + ".crt"),
          bytes(certificate.getValue()));
    // List existing servers first, because commands on this host use the first server's
    // certificate. Servers that have since been removed from the group are omitted.
    List<ServerRecord> servers =
        new ArrayList<>(
            present.stream()
                .flatMap(file -> file.servers().stream())
                .filter(value ->
                    hostBootstrap.others().stream()
                        .anyMatch(server -> server.name().equals(value.name())))
                .toList());
    // A node that was removed may still have its record.
    servers.removeIf(server -> server.role() == Role.CATALOG);
    servers.addAll(hostBootstrap.own());
    boolean hasNode = servers.stream().anyMatch(server -> server.role() == Role.CATALOG);
    GroupConfigFile.TemporalEndpoint temporal =
        present
            .map(GroupConfigFile::temporal)
            .filter(
                own -> own.embedded() && hasNode && hostBootstrap.temporal().usesGroupCertificate())
            .orElse(hostBootstrap.temporal());
    String address = HostPort.parse(hostBootstrap.own().getFirst().address()).host();
    return GroupConfigFile.forJoiningHost(
            hostBootstrap.group(),
            invitation.host(),
            cliContext.env().now(),
            temporal,
            hostBootstrap.test(),
            HostNetworkConfig.forJoiningHost(address, listen, hostBootstrap.catalog()))
        .with(servers)
        .withConsoles(present.map(GroupConfigFile::consoles).orElse(Map.of()));
  }

  private static byte[] bytes(String pem) {
    return pem.getBytes(StandardCharsets.US_ASCII);
  }

  private static SortedMap<String, String> unreachableServers(
      GroupConnection connection, GroupConfigFile group, List<ServerRecord> others)
      throws InterruptedException {
    SortedMap<String, String> unreached = new TreeMap<>();
    for (ServerRecord server : others) {
      try {
        connection.requireReachable(group, server);
      } catch (IOException e) {
        unreached.put(
            "%s from %s".formatted(server.name(), group.host()), String.valueOf(e.getMessage()));
      }
    }
    return unreached;
  }

  private static String text(Result result, String first) {
    String servers =
        result.servers().stream()
            .map(server ->
                "%s %s at %s"
                    .formatted(server.role().externalName(), server.name(), server.address()))
            .collect(Collectors.joining(", "));
    return "%s belongs to group %s: %s%s"
        .formatted(
            result.host(),
            result.group(),
            servers,
            result.servers().stream()
                .filter(server -> server.role() == Role.ARCHIVE)
                .findFirst()
                .map(archive ->
                    "%nnext, on %s: backstay replicate VOLUME --to %s"
                        .formatted(first, archive.name()))
                .orElse(""));
  }

  private static CommandError failure(Map<String, String> unreached) {
    return CommandError.of(
            ErrorInfo.of(ErrorCode.UNREACHABLE, "not all servers can reach each other")
                .attempted("connect to the other hosts in both directions")
                .found(
                    unreached.entrySet().stream()
                        .map(entry -> entry.getKey() + ": " + entry.getValue())
                        .collect(Collectors.joining("\n")))
                .next("open these ports in the firewalls; then repeat the command"))
        .withExitCode(CommandError.EXIT_PARTIAL);
  }
}

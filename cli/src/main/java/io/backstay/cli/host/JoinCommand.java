package io.backstay.cli.host;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.authority.Pem;
import io.backstay.cli.command.ConsoleAddressOptions;
import io.backstay.cli.command.PoolOptions;
import io.backstay.cli.command.ShellCommand;
import io.backstay.client.connection.Failure;
import io.backstay.device.FileDirectory;
import io.backstay.device.LinuxMounts;
import io.backstay.device.Tools;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.DiskOptions;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Hosts;
import io.backstay.host.group.KitCopies;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.host.group.NewPools;
import io.backstay.host.group.OfferedInvitation;
import io.backstay.host.group.Roster;
import io.backstay.host.join.InvitationLine;
import io.backstay.host.join.JoinAnswer;
import io.backstay.host.join.JoinChannel;
import io.backstay.host.join.JoinRequest;
import io.backstay.host.supervisor.Group;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.net.HostPort;
import io.backstay.pki.CertificateFiles;
import io.backstay.pki.CertificateRequest;
import io.backstay.server.OperatorKeys;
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
 * {@code join}: adds servers on this host to a group that was created on another host (rule N3). If
 * the command is interrupted, run it again to resume.
 */
@Command(
    name = "join",
    description =
        "Join another host's group, using the line that 'backstay host invite' printed there."
            + " Starts the servers listed in the invitation, and checks that the hosts can reach"
            + " each other. Exit code 3: some connections do not work. Afterwards, 'backstay up'"
            + " and 'backstay down' start and stop this host's servers.",
    footer = {"  backstay join bk2.eyJob3N0Ijoi", "  backstay join - < invitation"})
public final class JoinCommand extends ShellCommand {
  private static final Duration LISTENING_MAX = Duration.ofSeconds(15);
  private static final Duration LOOK_EVERY = Duration.ofMillis(500);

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
  private String listen = Hosts.EVERYWHERE;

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
  private Optional<Long> onlyWhile = Optional.empty();

  @Mixin private ConsoleAddressOptions console;
  @Mixin private PoolOptions pool;

  /**
   * @param unreached the connections that failed, each with its reason
   */
  record Joined(
      String group,
      String host,
      List<ServerRecord> servers,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> unreached) {}

  @Override
  public Integer call() throws Exception {
    Layout layout = shell.layout();
    if (offered) {
      GroupFile own = GroupFile.read(layout);
      line = OfferedInvitation.take(layout, own);
      listen = own.hosts().orElseThrow().listen();
    }
    if (line == null)
      throw new IllegalArgumentException("specify the invitation, or '-' to read it from stdin");
    InvitationLine invitation = InvitationLine.parse(line.equals("-") ? firstLine() : line);
    Optional<GroupFile> present = present(layout);
    if (present.isPresent()) requireMeant(present.get(), invitation, layout);
    DiskOptions disks = pool.options();
    // Check the disks before the first request, which binds the invitation to this host.
    NewPools pools =
        NewPools.plan(
            layout,
            Roster.named(Role.ARCHIVE, invitation.servers()),
            disks,
            new LinuxMounts(new Tools("")));
    if (present.isPresent()) pools.create(present.get(), shell.time());
    layout.make();
    JoinRequest request = request(invitation, layout, present);
    JoinAnswer.Welcome welcome = ask(invitation, request).welcome().orElseThrow();
    GroupFile joined = write(welcome, invitation, layout, present);
    console
        .options()
        .requireUsable(
            joined.servers(Role.GATEWAY).size(),
            List.copyOf(joined.consoles().values()),
            shell.time().now());
    Group group = shell.localGroup().processes();
    group.join(joined, shell::note);
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      GroupOptions options = new GroupOptions(Optional.empty(), Optional.empty(), onlyWhile);
      group.up(options.with(console.options()).with(disks), connection, shell::note);
      byte[] kit = Base64.getDecoder().decode(welcome.kit());
      for (ServerRecord server : welcome.own())
        if (server.role() == Role.ARCHIVE) KitCopies.store(layout, server.name(), kit);
      // Register first: other servers accept only servers listed in the catalog (rule N4).
      Map<String, String> unreachedFromThere = ask(invitation, request.whileServing()).unreached();
      SortedMap<String, String> unreached = unreached(connection, joined, welcome.others());
      unreachedFromThere.forEach((server, why) ->
          unreached.put("%s from %s".formatted(server, welcome.catalog().host()), why));
      connection
          .servers(joined)
          .catalog(); // cache the catalog, so that 'status' works if the first host becomes
      // unreachable
      Joined answer = new Joined(joined.group(), joined.node(), welcome.own(), unreached);
      shell.output().object(answer, () -> text(answer, welcome.catalog().host()));
      if (unreached.isEmpty()) return 0;
      shell.output().error(failure(unreached));
      return Failure.EXIT_PARTIAL;
    }
  }

  private String firstLine() throws IOException {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(shell.in(), StandardCharsets.UTF_8));
    return Optional.ofNullable(in.readLine()).orElse("");
  }

  private static Optional<GroupFile> present(Layout layout) throws IOException, RefusedException {
    if (!layout.exists()) return Optional.empty();
    GroupFile group = GroupFile.read(layout);
    if (!group.isOfFirstHost()) return Optional.of(group);
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_EMPTY, "this host already has a group of its own")
            .attempted("join another group using the directory " + layout.directory())
            .found("group " + group.group())
            .next("choose an empty directory: backstay --dir DIRECTORY join LINE"));
  }

  /** Must run before the first request, because that request binds the invitation to this host. */
  private static void requireMeant(GroupFile present, InvitationLine invitation, Layout layout)
      throws IOException, RefusedException, CertificateException {
    Path authority = layout.authority().resolve("ca.crt");
    String attempted = "join as " + invitation.host();
    if (!JoinChannel.fingerprint(
            Pem.certificate(Files.readAllBytes(authority), authority.toString()))
        .equals(invitation.authority()))
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_GROUP, "this host belongs to another group")
              .attempted(attempted)
              .found("group " + present.group())
              .next("choose an empty directory: backstay --dir DIRECTORY join LINE"));
    if (!present.node().equals(invitation.host()))
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the invitation is for another host")
              .attempted(attempted)
              .found("this host already belongs to the group as " + present.node())
              .next(
                  "paste the line on %s; the invitation is still valid"
                      .formatted(invitation.host())));
  }

  /** The servers' keys are created here and never leave this host. */
  private static JoinRequest request(
      InvitationLine invitation, Layout layout, Optional<GroupFile> present) throws IOException {
    Map<String, ServerRecord> known =
        present.stream()
            .flatMap(group -> group.servers().stream())
            .collect(Collectors.toMap(ServerRecord::name, server -> server));
    Set<Integer> taken = new HashSet<>(present.map(GroupFile::ports).orElse(Set.of()));
    Deque<Integer> free = new ArrayDeque<>(Hosts.freePorts(2 * invitation.servers().size(), taken));
    SortedMap<String, JoinRequest.Server> servers = new TreeMap<>();
    for (String name : invitation.servers()) {
      Optional<ServerRecord> existing = Optional.ofNullable(known.get(name));
      boolean isNode = !Roster.named(Role.CATALOG, List.of(name)).isEmpty();
      Optional<Integer> port =
          existing
              .map(server -> GroupFile.port(server.address()))
              .or(() -> present.filter(_ -> isNode).flatMap(JoinCommand::catalogPort));
      Optional<JoinRequest.NodeKeys> keys = Optional.empty();
      if (isNode)
        keys =
            Optional.of(
                new JoinRequest.NodeKeys(
                    base64(CertificateRequest.ofSigning(name, layout.certificates())),
                    base64(CertificateRequest.of(Member.TEMPORAL, layout.certificates()))));
      servers.put(
          name,
          new JoinRequest.Server(
              base64(CertificateRequest.of(name, layout.certificates())),
              port.orElseGet(free::removeFirst),
              existing
                  .map(server -> GroupFile.port(server.metricsAddress()))
                  .orElseGet(free::removeFirst),
              keys));
    }
    return new JoinRequest(invitation.host(), invitation.secret(), servers, false);
  }

  /**
   * A node uses the first host's port if it can. A machine whose copy of the catalog predates the
   * node then still finds it, by trying that port on every host (rule C3).
   */
  private static Optional<Integer> catalogPort(GroupFile group) {
    return Optional.of(GroupFile.port(group.catalog().address()))
        .filter(group.hosts().orElseThrow()::isFree);
  }

  private static String base64(byte[] request) {
    return Base64.getEncoder().encodeToString(request);
  }

  private JoinAnswer ask(InvitationLine invitation, JoinRequest request)
      throws RefusedException, InterruptedException {
    try {
      JoinAnswer answer = answer(invitation, request);
      if (answer.refusal().isPresent()) throw new RefusedException(answer.refusal().get());
      return answer;
    } catch (IOException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.UNREACHABLE, "the first host of the group does not answer")
              .attempted("ask %s to join".formatted(invitation.at()))
              .found(String.valueOf(e.getMessage()))
              .next(
                  "check for a firewall between the two hosts, and make sure that the"
                      + " invitation is less than an hour old; then repeat the command"));
    }
  }

  /** The first host may not be ready until a few seconds after it prints the invitation. */
  private JoinAnswer answer(InvitationLine invitation, JoinRequest request)
      throws IOException, InterruptedException {
    long end = shell.time().nanos() + LISTENING_MAX.toNanos();
    while (true) {
      try {
        return JoinChannel.ask(invitation, request);
      } catch (ConnectException e) {
        if (shell.time().nanos() - end > 0) throw e;
        shell.time().sleep(LOOK_EVERY);
      }
    }
  }

  private GroupFile write(
      JoinAnswer.Welcome welcome,
      InvitationLine invitation,
      Layout layout,
      Optional<GroupFile> present)
      throws IOException {
    for (Path directory : List.of(layout.authority(), layout.operator()))
      Files.createDirectories(directory);
    CertificateFiles.publish(layout.authority().resolve("ca.crt"), bytes(welcome.authority()));
    if (welcome.cluster().isPresent())
      CertificateFiles.publish(layout.clusterAuthority(), bytes(welcome.cluster().get()));
    for (ServerRecord server : welcome.own())
      new OperatorKeys(FileDirectory.at(layout.serverDirectory(server.name())))
          .write(welcome.operators());
    for (var certificate : welcome.certificates().entrySet())
      CertificateFiles.publish(
          layout.certificates().resolve(Names.require("server", certificate.getKey()) + ".crt"),
          bytes(certificate.getValue()));
    // List existing servers first, because commands on this host use the first server's
    // certificate. Servers that have since been removed from the group are omitted.
    List<ServerRecord> servers =
        new ArrayList<>(
            present.stream()
                .flatMap(file -> file.servers().stream())
                .filter(value ->
                    welcome.others().stream().anyMatch(one -> one.name().equals(value.name())))
                .toList());
    // A node that was removed may still have its record.
    servers.removeIf(server -> server.role() == Role.CATALOG);
    servers.addAll(welcome.own());
    boolean hasNode = servers.stream().anyMatch(server -> server.role() == Role.CATALOG);
    GroupFile.TemporalPlace temporal =
        present
            .map(GroupFile::temporal)
            .filter(own -> own.embedded() && hasNode && welcome.temporal().hasOwnCertificate())
            .orElse(welcome.temporal());
    String address = HostPort.parse(welcome.own().getFirst().address()).host();
    return GroupFile.joined(
            welcome.group(),
            invitation.host(),
            shell.time().now(),
            temporal,
            welcome.test(),
            Hosts.joined(address, listen, welcome.catalog()))
        .with(servers)
        .withConsoles(present.map(GroupFile::consoles).orElse(Map.of()));
  }

  private static byte[] bytes(String pem) {
    return pem.getBytes(StandardCharsets.US_ASCII);
  }

  private static SortedMap<String, String> unreached(
      GroupConnection connection, GroupFile group, List<ServerRecord> others)
      throws InterruptedException {
    SortedMap<String, String> unreached = new TreeMap<>();
    for (ServerRecord server : others) {
      try {
        connection.requireReachable(group, server);
      } catch (IOException e) {
        unreached.put(
            "%s from %s".formatted(server.name(), group.node()), String.valueOf(e.getMessage()));
      }
    }
    return unreached;
  }

  private static String text(Joined joined, String first) {
    String servers =
        joined.servers().stream()
            .map(server ->
                "%s %s at %s".formatted(server.role().word(), server.name(), server.address()))
            .collect(Collectors.joining(", "));
    return "%s belongs to group %s: %s%s"
        .formatted(
            joined.host(),
            joined.group(),
            servers,
            joined.servers().stream()
                .filter(server -> server.role() == Role.ARCHIVE)
                .findFirst()
                .map(archive ->
                    "%nnext, on %s: backstay replicate VOLUME --to %s"
                        .formatted(first, archive.name()))
                .orElse(""));
  }

  private static Failure failure(Map<String, String> unreached) {
    return Failure.of(
            Refusal.of(RefusalCode.UNREACHABLE, "not all servers can reach each other")
                .attempted("connect to the other hosts in both directions")
                .found(
                    unreached.entrySet().stream()
                        .map(one -> one.getKey() + ": " + one.getValue())
                        .collect(Collectors.joining("\n")))
                .next("open these ports in the firewalls; then repeat the command"))
        .withExit(Failure.EXIT_PARTIAL);
  }
}

package io.backstay.host;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.authority.Pem;
import io.backstay.command.GroupConnection;
import io.backstay.command.ShellCommand;
import io.backstay.device.FileDirectory;
import io.backstay.device.SmallFile;
import io.backstay.group.GroupFile;
import io.backstay.group.GroupOptions;
import io.backstay.group.Hosts;
import io.backstay.group.KitCopies;
import io.backstay.group.Layout;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.net.HostPort;
import io.backstay.pki.CertificateRequest;
import io.backstay.server.OperatorKeys;
import io.backstay.supervisor.Group;
import io.backstay.terminal.Failure;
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
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code join}: this host gets servers of a group that was made on another host (rule N3). After an
 * interruption, the same command completes the work.
 */
@Command(
    name = "join",
    description =
        "Join the group of another host, with the line that 'backstay host invite' printed there. "
            + "Starts the servers that the invitation names, and checks that the hosts can reach "
            + "each other. Exit code 3: some connections do not work. Afterwards, 'backstay up' "
            + "and 'backstay down' start and stop the servers of this host.",
    footer = {"  backstay join bk1.eyJob3N0Ijoi", "  backstay join - < invitation"})
public final class JoinCommand extends ShellCommand {
  private static final Duration LISTENING_MAX = Duration.ofSeconds(15);
  private static final Duration LOOK_EVERY = Duration.ofMillis(500);

  @Parameters(
      paramLabel = "LINE",
      description = "The invitation. '-' reads it from stdin, so that other users do not see it.")
  private String line;

  @Option(
      names = "--listen",
      paramLabel = "IP",
      description = "IP address where the servers listen. Default: all addresses of this host.")
  private String listen = Hosts.EVERYWHERE;

  /**
   * @param unreached connections that do not work, each with the reason
   */
  record Joined(
      String group,
      String host,
      List<ServerRecord> servers,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> unreached) {}

  @Override
  public Integer call() throws Exception {
    InvitationLine invitation = InvitationLine.parse(line.equals("-") ? firstLine() : line);
    Layout layout = shell.layout();
    Optional<GroupFile> present = present(layout);
    if (present.isPresent()) requireMeant(present.get(), invitation, layout);
    layout.make();
    JoinRequest request = request(invitation, layout, present);
    JoinAnswer.Welcome welcome = ask(invitation, request).welcome().orElseThrow();
    GroupFile joined = write(welcome, invitation, layout, present);
    Group group = new Group(layout, shell.launch(), shell.time());
    group.join(joined, this::say);
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      group.up(GroupOptions.DEFAULT, connection, this::say);
      byte[] kit = Base64.getDecoder().decode(welcome.kit());
      for (ServerRecord server : welcome.own())
        if (server.role() == Role.ARCHIVE) KitCopies.store(layout, server.name(), kit);
      // The others accept connections only from servers that are in the catalog (rule N4).
      Map<String, String> unreachedFromThere = ask(invitation, request.whileServing()).unreached();
      SortedMap<String, String> unreached = unreached(connection, joined, welcome.others());
      unreachedFromThere.forEach((server, why) ->
          unreached.put("%s from %s".formatted(server, welcome.catalog().host()), why));
      connection.servers(joined).catalog(); // 'status' uses the copy while the first host is away
      Joined answer = new Joined(joined.group(), joined.node(), welcome.own(), unreached);
      shell.output().object(answer, () -> text(answer, welcome.catalog().host()));
      if (unreached.isEmpty()) return 0;
      shell.output().error(failure(unreached));
      return Failure.EXIT_PARTIAL;
    }
  }

  private void say(String message) {
    shell.output().say("backstay: " + message);
  }

  private String firstLine() throws IOException {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(shell.in(), StandardCharsets.UTF_8));
    return Optional.ofNullable(in.readLine()).orElse("");
  }

  /** The result of an earlier invitation on this host. */
  private static Optional<GroupFile> present(Layout layout) throws IOException, RefusedException {
    if (!layout.exists()) return Optional.empty();
    GroupFile group = GroupFile.read(layout);
    if (!group.isOfFirstHost()) return Optional.of(group);
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_EMPTY, "this host already has a group of its own")
            .attempted("join another group with the directory " + layout.directory())
            .found("group " + group.group())
            .next("choose an empty directory: backstay --dir DIRECTORY join LINE"));
  }

  /** Checked before the first request, which would bind the invitation to the keys of this host. */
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
              .next("paste the line on %s; it is still valid".formatted(invitation.host())));
  }

  /** The keys are created here and never leave this host. */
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
      ServerRecord its = known.get(name);
      servers.put(
          name,
          new JoinRequest.Server(
              Base64.getEncoder()
                  .encodeToString(CertificateRequest.of(name, layout.certificates())),
              its == null ? free.removeFirst() : GroupFile.port(its.address()),
              its == null ? free.removeFirst() : GroupFile.port(its.metricsAddress())));
    }
    return new JoinRequest(invitation.host(), invitation.secret(), servers, false);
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
                  "check for a firewall between the two hosts, and whether the invitation is older"
                      + " than an hour; then repeat the command"));
    }
  }

  /** The first host needs some seconds after it printed the invitation. */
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
    SmallFile.replace(layout.authority().resolve("ca.crt"), bytes(welcome.authority()));
    if (welcome.cluster().isPresent())
      SmallFile.replace(layout.clusterAuthority(), bytes(welcome.cluster().get()));
    for (ServerRecord server : welcome.own())
      new OperatorKeys(FileDirectory.at(layout.serverDirectory(server.name())))
          .write(welcome.operators());
    for (var certificate : welcome.certificates().entrySet())
      SmallFile.replace(
          layout.certificates().resolve(Names.require("server", certificate.getKey()) + ".crt"),
          bytes(certificate.getValue()));
    // Commands on this host use the certificate of its first server. So servers that already belong
    // to the group come first. Those that were removed from it meanwhile are in neither list.
    List<ServerRecord> servers =
        new ArrayList<>(
            present.stream()
                .flatMap(its -> its.servers().stream())
                .filter(
                    its -> welcome.others().stream().anyMatch(one -> one.name().equals(its.name())))
                .toList());
    servers.addAll(welcome.own());
    String address = HostPort.parse(welcome.own().getFirst().address()).host();
    return GroupFile.joined(
            welcome.group(),
            invitation.host(),
            shell.time().now(),
            welcome.temporal(),
            welcome.test(),
            Hosts.joined(address, listen, welcome.catalog()))
        .with(servers);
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
                .attempted("connect to the other hosts, and from them to this one")
                .found(
                    unreached.entrySet().stream()
                        .map(one -> one.getKey() + ": " + one.getValue())
                        .collect(Collectors.joining("\n")))
                .next("open these ports in the firewalls; then repeat the command"))
        .withExit(Failure.EXIT_PARTIAL);
  }
}

package io.backstay.host;

import io.backstay.command.GroupConnection;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.group.Hosts;
import io.backstay.group.Layout;
import io.backstay.group.MisusedInvitations;
import io.backstay.kit.KitKey;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.supervisor.Group;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Base64;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code host invite}. */
@Command(
    name = "invite",
    description =
        "Let another host join the group within an hour. Prints one line, which contains a "
            + "secret. On the other host, type 'backstay join -' and paste the line, so that other "
            + "users do not see it. The group must have an address for other hosts (backstay up "
            + "--address) and a recovery kit. Also for a host that joined before, if it was away "
            + "until its certificates expired, or if a new machine replaces it.",
    footer = {
      "  backstay host invite h2",
      "  backstay host invite h2 --archives 1 --label rack=r2 --address 10.0.0.2"
    })
public final class InviteCommand extends ShellCommand {
  private static final int SECRET_BYTES = 16;
  private static final int SERVERS_MAX = 9;

  @Parameters(paramLabel = "HOST", description = "Name of the host in the group.")
  private String host;

  @Option(
      names = "--address",
      paramLabel = "ADDRESS",
      description =
          "Name or IP address where other hosts reach the new one. Default: the name of the host.")
  private Optional<String> address = Optional.empty();

  @Option(
      names = "--archives",
      paramLabel = "N",
      description =
          "Number of archives on the host. Default: 1, or 0 with --proxies or --storages. A "
              + "host that joined before keeps its servers, and gets only those that are missing.")
  private Integer archives;

  @Option(
      names = "--proxies",
      paramLabel = "N",
      description = "Number of proxies on the host. Default: 0.")
  private int proxies;

  @Option(
      names = "--storages",
      paramLabel = "N",
      description = "Number of storages on the host. Default: 0.")
  private int storages;

  @Option(
      names = "--workers",
      paramLabel = "N",
      description =
          "Number of workers on the host. Default: 1 for the second host of the group, otherwise 0. "
              + "So runs continue while the worker of this host is down.")
  private Integer workers;

  @Option(
      names = "--label",
      paramLabel = "LABEL=VALUE",
      description = "Location of the host, such as rack=r2.")
  private Map<String, String> labels = Map.of();

  /**
   * @param line for 'backstay join'
   */
  record Invited(String host, List<String> servers, Instant until, String line) {}

  @Override
  public Integer call() throws Exception {
    Names.requireNew("host", host);
    Hosts.requireName(address.orElse(host));
    GroupFile group = shell.group();
    Hosts hosts = requireReady(group);
    Layout layout = shell.layout();
    Map<String, Role> servers = present(group);
    boolean hasNumbers = archives != null || workers != null || proxies + storages > 0;
    if (servers.isEmpty() || hasNumbers) servers.putAll(missing(layout, servers));
    new MisusedInvitations(layout).remove(host);
    String secret = secret();
    Instant until = shell.time().now().plus(Invitation.VALID_FOR);
    new Invitation(
            host,
            address.orElse(host),
            new TreeMap<>(servers),
            ServerRecord.checked(labels),
            JoinChannel.sha256(secret.getBytes(StandardCharsets.US_ASCII)),
            until,
            Optional.empty())
        .write(layout);
    String line =
        new InvitationLine(
                host,
                hosts.at(hosts.invitationPort()),
                JoinChannel.fingerprint(
                    CertificateAuthority.open(layout.authority(), group.group(), shell.time())
                        .certificate()),
                secret,
                List.copyOf(servers.keySet()))
            .text();
    shell
        .output()
        .say(
            "backstay: %s can join within an hour, with %s. On that host, type 'backstay join -' and paste this line:"
                .formatted(host, Invitation.words(servers)));
    shell
        .output()
        .object(new Invited(host, List.copyOf(servers.keySet()), until, line), () -> line);
    return 0;
  }

  private Hosts requireReady(GroupFile group) throws RefusedException, IOException {
    Refusal refusal =
        Refusal.of(RefusalCode.WRONG_STATE, "other hosts cannot join yet")
            .attempted("invite " + host);
    if (!group.isOfFirstHost())
      throw new RefusedException(
          refusal
              .found(
                  "only %s, where the group was made, can invite".formatted(group.catalog().host()))
              .next("ssh %s backstay host invite %s".formatted(group.catalog().host(), host)));
    if (group.hosts().isEmpty())
      throw new RefusedException(
          refusal
              .found("the servers of this group listen on this machine only")
              .next(
                  "backstay down, then with the name or IP address of this host: backstay up"
                      + " --address ADDRESS"));
    if (host.equals(group.node()))
      throw new RefusedException(
          refusal.found("%s is the name of this host".formatted(host)).next("give another name"));
    boolean hasKit =
        KitKey.read(shell.layout().directory()).filter(KitKey::hasPassphrase).isPresent();
    if (!hasKit)
      throw new RefusedException(
          refusal
              .found(
                  "there is no recovery kit: if this host were lost, nobody could use the copies on"
                      + " the other one")
              .next("backstay kit write FILE; then give this command again"));
    return group.hosts().get();
  }

  /** The servers of a host that is invited again. */
  private Map<String, Role> present(GroupFile group) throws IOException, InterruptedException {

    Map<String, Role> present = new TreeMap<>();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      for (ServerRecord server : connection.servers(group).catalog().servers())
        if (server.node().equals(host)) present.put(server.name(), server.role());
    }
    return present;
  }

  /** The servers that the host still lacks. The names of an unused invitation stay reserved. */
  private Map<String, Role> missing(Layout layout, Map<String, Role> present)
      throws IOException, InterruptedException, RefusedException {
    Map<Role, Integer> wished = new EnumMap<>(Role.class);
    wished.put(Role.STORAGE, storages);
    wished.put(Role.PROXY, proxies);
    wished.put(Role.ARCHIVE, archives != null ? archives : storages + proxies == 0 ? 1 : 0);
    wished.put(Role.WORKER, workers != null ? workers : hasOtherWorker(layout) ? 0 : 1);
    for (var role : wished.entrySet())
      if (role.getValue() < 0 || role.getValue() > SERVERS_MAX)
        throw new IllegalArgumentException(
            "0 to %d servers of role %s, not %d"
                .formatted(SERVERS_MAX, role.getKey().word(), role.getValue()));
    if (present.isEmpty() && wished.values().stream().mapToInt(Integer::intValue).sum() == 0)
      throw new IllegalArgumentException(
          "a host without any server has nothing to do in the group");
    wished.replaceAll(
        (role, count) -> Math.max(0, count - Collections.frequency(present.values(), role)));
    Optional<Invitation> unused =
        Invitation.of(layout, host)
            .filter(one -> one.key().isEmpty())
            .filter(one ->
                wished.entrySet().stream()
                    .allMatch(role ->
                        Collections.frequency(one.servers().values(), role.getKey())
                            == role.getValue()
                                + Collections.frequency(present.values(), role.getKey())));
    return unused.isPresent()
        ? unused.get().servers()
        : new Group(layout, shell.launch(), shell.time())
            .nameServers(wished, message -> shell.output().say("backstay: " + message));
  }

  /** Two hosts with a worker are enough (rule N9). */
  private boolean hasOtherWorker(Layout layout)
      throws IOException, InterruptedException, RefusedException {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      return connection.servers(group).catalog().servers().stream()
          .anyMatch(server ->
              server.role() == Role.WORKER
                  && !server.node().equals(group.node())
                  && !server.node().equals(host));
    }
  }

  private String secret() {
    byte[] secret = new byte[SECRET_BYTES];
    shell.time().random().nextBytes(secret);
    return Base64.getUrlEncoder().withoutPadding().encodeToString(secret);
  }
}

package io.backstay.cli.host;

import io.backstay.cli.command.CliCommand;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.host.group.InvitationMisuseStore;
import io.backstay.host.group.ServerNameAllocator;
import io.backstay.host.join.Invitation;
import io.backstay.host.kit.ArchiveKeyStore;
import io.backstay.host.kit.KitKey;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Membership;
import java.io.IOException;
import java.time.Instant;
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
        "Invite another host to join the group. The invitation is valid for an hour. Prints"
            + " one line, which contains a secret. On the other host, type 'backstay join -' and"
            + " paste the line; this hides the secret from that host's users. The group must have"
            + " an address for other hosts (backstay up --address) and a recovery kit. Also use"
            + " this command to readmit a host whose certificates expired while it was offline, or"
            + " whose hardware was replaced.",
    footer = {
      "  backstay host invite h2",
      "  backstay host invite h2 --archives 1 --location rack=r2 --address 10.0.0.2"
    })
public final class InviteHostCommand extends CliCommand {

  private static final int SERVERS_MAX = 9;

  @Parameters(paramLabel = "HOST", description = "Name of the host in the group.")
  private String host;

  @Option(
      names = "--address",
      paramLabel = "ADDRESS",
      description =
          "Name or IP address that other hosts use to reach the new host. Default: the host's"
              + " name.")
  private Optional<String> address = Optional.empty();

  @Option(
      names = "--archives",
      paramLabel = "N",
      description =
          "Number of archives on the host. Default: 0 with --proxies, --storages or --gateways, else 1. A"
              + " host that joined before keeps its servers, and only the missing servers are"
              + " added.")
  private Integer archives;

  @Option(
      names = "--proxies",
      paramLabel = "N",
      description = "Number of proxies on the host. Default: 0.")
  private int proxies;

  @Option(
      names = "--storages",
      paramLabel = "N",
      description = "Number of storage servers on the host. Default: 0.")
  private int storages;

  @Option(
      names = "--workers",
      paramLabel = "N",
      description =
          "Number of workers on the host. Default: 1 for the second host of the group,"
              + " otherwise 0. A second worker lets runs continue while this host's worker is down.")
  private Integer workers;

  @Option(
      names = "--gateways",
      paramLabel = "N",
      description =
          "Number of gateways on the host. Default: 0. A second gateway keeps the console available while this host is down.")
  private int gateways;

  @Option(
      names = "--location",
      paramLabel = "LABEL=VALUE",
      description = "Location of the host, such as rack=r2.")
  private Map<String, String> labels = Map.of();

  @Option(
      names = "--encrypt",
      description = "Encrypt the host's new archives. Cannot be changed later.")
  private boolean encrypt;

  /**
   * @param line the argument for 'backstay join'
   */
  record Result(String host, List<String> servers, Instant until, String line) {}

  @Override
  public Integer call() throws Exception {
    Names.requireValidUnquarantined("host", host);
    HostNetworkConfig.requireValidName(address.orElse(host));
    GroupConfigFile group = cliContext.requireRunningGroup();
    requireReady(group);
    GroupLayout layout = cliContext.layout();
    Map<String, Role> servers = existingServers(group);
    List<String> existing = archivesOf(servers);
    boolean hasNumbers = archives != null || workers != null || proxies + storages + gateways > 0;
    if (servers.isEmpty() || hasNumbers) servers.putAll(missingServers(layout, servers));
    if (encrypt) createKeys(existing, archivesOf(servers));
    new InvitationMisuseStore(layout).remove(host);
    String line =
        Invitation.issue(
            layout, group, host, address.orElse(host), servers, labels, cliContext.env());
    Instant until = Invitation.find(layout, host).orElseThrow().until();
    cliContext.printProgress(
        "%s has one hour to join, and will run %s. On that host, type 'backstay join -' and paste this line:"
            .formatted(host, Invitation.describeServers(servers)));
    print(new Result(host, List.copyOf(servers.keySet()), until, line), Result::line);
    return 0;
  }

  private static List<String> archivesOf(Map<String, Role> servers) {
    return ServerNameAllocator.namesOfRole(Role.ARCHIVE, List.copyOf(servers.keySet()));
  }

  /** The keys are created here, so that the kit which the host receives already contains them. */
  private void createKeys(List<String> existing, List<String> all)
      throws IOException, BackstayException {
    ArchiveKeyStore keys = new ArchiveKeyStore(cliContext.layout().directory());
    if (existing.containsAll(all)) keys.requireAnyEncrypted(existing);
    for (String archive : all)
      if (!existing.contains(archive)) keys.create(archive, cliContext.env().random());
  }

  private void requireReady(GroupConfigFile group) throws BackstayException, IOException {
    ErrorInfo error =
        ErrorInfo.of(ErrorCode.WRONG_STATE, "other hosts cannot join yet")
            .attempted("invite " + host);
    if (!group.isFirstHost())
      throw new BackstayException(
          error
              .found(
                  "only %s, the first host, can invite hosts"
                      .formatted(group.firstHostCatalogNode().addressHost()))
              .next(
                  "ssh %s backstay host invite %s"
                      .formatted(group.firstHostCatalogNode().addressHost(), host)));
    if (group.hosts().isEmpty())
      throw new BackstayException(
          error
              .found("the servers of this group accept local connections only")
              .next(
                  "run backstay down, then restart with this host's name or IP address:"
                      + " backstay up --address ADDRESS"));
    if (host.equals(group.host()))
      throw new BackstayException(
          error.found("%s is the name of this host".formatted(host)).next("give another name"));
    boolean hasKit =
        KitKey.read(cliContext.layout().directory()).filter(KitKey::hasPassphrase).isPresent();
    if (!hasKit)
      throw new BackstayException(
          error
              .found(
                  "there is no recovery kit: if this host were lost, the copies on the new"
                      + " host would be unusable")
              .next("backstay kit write FILE; then run this command again"));
  }

  private Map<String, Role> existingServers(GroupConfigFile group)
      throws IOException, InterruptedException {

    Map<String, Role> present = new TreeMap<>();
    Membership known = cliContext.localGroup().client(group).servers().membership();
    for (ServerRecord server : known.servers())
      if (server.host().equals(host) && !known.isRetiredNode(server.name()))
        present.put(server.name(), server.role());
    return present;
  }

  /**
   * The servers that the host still lacks. Server names in an unused invitation remain reserved.
   */
  private Map<String, Role> missingServers(GroupLayout layout, Map<String, Role> present)
      throws IOException, InterruptedException, BackstayException {
    Map<Role, Integer> requested = new EnumMap<>(Role.class);
    requested.put(Role.STORAGE, storages);
    requested.put(Role.PROXY, proxies);
    requested.put(
        Role.ARCHIVE, archives != null ? archives : storages + proxies + gateways == 0 ? 1 : 0);
    requested.put(Role.GATEWAY, gateways);
    requested.put(Role.WORKER, workers != null ? workers : hasOtherWorker() ? 0 : 1);
    for (var role : requested.entrySet())
      if (role.getValue() < 0 || role.getValue() > SERVERS_MAX)
        throw new IllegalArgumentException(
            "expected 0 to %d servers with role %s; got %d"
                .formatted(SERVERS_MAX, role.getKey().externalName(), role.getValue()));
    if (present.isEmpty() && requested.values().stream().mapToInt(Integer::intValue).sum() == 0)
      throw new IllegalArgumentException("a host needs at least one server to join the group");
    requested.replaceAll(
        (role, count) -> Math.max(0, count - Collections.frequency(present.values(), role)));
    Optional<Invitation> unused =
        Invitation.find(layout, host)
            .filter(invitation -> invitation.key().isEmpty())
            .filter(invitation ->
                requested.entrySet().stream()
                    .allMatch(role ->
                        Collections.frequency(invitation.servers().values(), role.getKey())
                            == role.getValue()
                                + Collections.frequency(present.values(), role.getKey())));
    return unused.isPresent()
        ? unused.get().servers()
        : cliContext
            .localGroup()
            .controller()
            .allocateServerNames(requested, cliContext::printProgress);
  }

  /** The group needs workers on only two hosts. */
  private boolean hasOtherWorker() throws IOException, InterruptedException, BackstayException {
    GroupConfigFile group = cliContext.requireRunningGroup();
    return cliContext.client().servers().list().stream()
        .anyMatch(server ->
            server.role() == Role.WORKER
                && !server.host().equals(group.host())
                && !server.host().equals(host));
  }
}

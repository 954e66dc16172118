package io.backstay.cli.group;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.ConsoleAddressOptions;
import io.backstay.cli.command.PoolOptions;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.config.ConfigSession;
import io.backstay.cli.server.RestartServerCommand;
import io.backstay.client.status.StatusReport;
import io.backstay.host.config.BootstrapOptions;
import io.backstay.host.config.ConfigPlanner;
import io.backstay.host.config.GroupSpecFile;
import io.backstay.host.config.GroupSpecReader;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.host.kit.KitKey;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code up}: starts the group on this host and leaves a supervisor running. */
@Command(
    name = "up",
    description =
        "Start the group on this host, creating the group if necessary. Returns when all"
            + " servers are ready. If the group is already running, nothing changes. To add"
            + " servers, specify a larger server count; to remove one, use 'server remove'. A"
            + " supervisor restarts servers that crash.",
    footer = {
      "  backstay up --dir /srv/backstay",
      "  backstay up --storages 2 --proxies 2 --archives 2",
      "  backstay up --config backstay.yaml",
      "  backstay up --disks /mnt/d1,/mnt/d2,/mnt/d3,/mnt/d4,/mnt/d5,/mnt/d6",
      "  backstay up --console-url https://backup.example.org"
    })
public final class UpCommand extends CliCommand {
  @Option(
      names = "--temporal",
      paramLabel = "HOST:PORT",
      description = "Use an existing Temporal server instead of starting one.")
  private String temporal;

  @Option(
      names = "--namespace",
      paramLabel = "NS",
      description = "Temporal namespace of the group. Default: backstay.")
  private String namespace;

  @Option(
      names = "--storages",
      paramLabel = "N",
      description =
          "Number of storage servers (s0, s1 ...). Default: 1, or the current" + " number.")
  private Integer storages;

  @Option(
      names = "--proxies",
      paramLabel = "N",
      description = "Number of proxies (p0, p1 ...). Default: 1, or the current number.")
  private Integer proxies;

  @Option(
      names = "--archives",
      paramLabel = "N",
      description = "Number of archives (a0, a1 ...). Default: 1, or the current number.")
  private Integer archives;

  @Option(
      names = "--gateways",
      paramLabel = "N",
      description =
          "Number of gateways (g0, g1 ...), which serve the web console and the HTTP API; 0 for none. Default: 1 for a new group, or the current number.")
  private Integer gateways;

  @Option(
      names = "--address",
      paramLabel = "ADDRESS",
      description =
          "Name or IP address that other hosts use to reach this host. This host's servers"
              + " then listen on ports 17700 and up, and other hosts can join: see 'backstay host"
              + " invite'. Default: the group is limited to this host.")
  private Optional<String> address = Optional.empty();

  @Option(
      names = "--listen",
      paramLabel = "IP",
      description =
          "With --address: the IP address that the servers listen on. Default: all" + " addresses.")
  private String listen = HostNetworkConfig.WILDCARD_ADDRESS;

  @Option(
      names = "--config",
      paramLabel = "FILE",
      description =
          "Take this host's servers from a file, and then apply the file as 'backstay config apply' does.")
  private Path config;

  @Mixin private YesOption yes;
  @Mixin private ConsoleAddressOptions console;
  @Mixin private PoolOptions pool;

  @Option(
      names = "--encrypt",
      description =
          "Encrypt the archives that this command creates. They accept backups once you have run 'backstay kit write'. Cannot be changed later.")
  private boolean encrypt;

  @Option(
      names = "--location",
      paramLabel = "LABEL=VALUE",
      description =
          "Location labels for the servers that this command creates, such as rack=r1."
              + " Existing servers keep their labels: see 'backstay server set'.")
  private Map<String, String> labels = Map.of();

  @Option(
      names = "--replace",
      paramLabel = "SERVER",
      split = ",",
      description =
          "Give these servers empty directories to replace lost files, and start them. A"
              + " catalog starts from the newest copy stored on another server. 'backstay doctor'"
              + " then shows how to recover the volumes' data. Can be repeated.")
  private List<String> replaced = List.of();

  @Option(
      names = "--test",
      description =
          "Create a group in which 'backstay drill' may simulate failures. Applies only when"
              + " the group is created.")
  private boolean test;

  @Option(
      names = "--while",
      hidden = true,
      paramLabel = "PID",
      description = "Stop the group when the specified process exits.")
  private Long ownerPid;

  @Override
  public Integer call() throws Exception {
    if (config == null) {
      start(new BootstrapOptions(address, Map.of(), labels));
      return 0;
    }
    if (address.isPresent() || !labels.isEmpty())
      throw new IllegalArgumentException(
          "with --config, the address and the location come from the file");
    GroupSpecFile file = GroupSpecReader.read(config);
    start(BootstrapOptions.of(file, cliContext.localGroup()));
    return new ConfigSession(cliContext).apply(file, ConfigPlanner.Omitted.KEEP, yes);
  }

  private void start(BootstrapOptions host)
      throws BackstayException, IOException, InterruptedException {
    GroupLayout layout = cliContext.layout();

    long startedAt = cliContext.env().nanoTime();

    GroupStartOptions options =
        new GroupStartOptions(
            Optional.ofNullable(temporal),
            Optional.ofNullable(namespace),
            Optional.ofNullable(ownerPid),
            servers(host),
            host.labels(),
            test,
            host.address(),
            listen,
            console.options(),
            pool.options(),
            encrypt);
    GroupConfigFile file = cliContext.localGroup().up(options, replaced, cliContext::printProgress);
    cliContext.attachments().enableUnmountAtShutdown();
    StatusReport report = cliContext.localGroup().client(file).status().report();
    double seconds = (cliContext.env().nanoTime() - startedAt) / 1e9;
    List<String> outdated = RestartServerCommand.outdatedLocalServers(report, file);
    if (!outdated.isEmpty())
      cliContext.printProgress(
          "still running a different version: %s; to restart these servers one at a time: backstay server restart"
              .formatted(String.join(", ", outdated)));
    if (encrypt
        && file.isFirstHost()
        && KitKey.read(layout.directory()).filter(KitKey::hasPassphrase).isEmpty())
      cliContext.printProgress(
          "an encrypted archive accepts backups only after: backstay kit write FILE");
    // A program expects a single result, which is that of applying the file.
    if (config != null && cliContext.output().format().isMachineReadable()) return;
    print(
        report,
        _ ->
            "up in %.1f s: group %s in %s%n%s%s"
                .formatted(
                    seconds,
                    file.group(),
                    layout.directory(),
                    administration(file, report),
                    console(file, report)));
  }

  private static String administration(GroupConfigFile group, StatusReport report) {
    StatusReport.Temporal temporal = report.temporal();
    if (!group.isFirstHost())
      return "the group is administered from host " + group.firstHostCatalogNode().addressHost();
    return temporal.uiUrl().isEmpty()
        ? "Temporal: %s (namespace %s)".formatted(temporal.address(), temporal.namespace())
        : "Temporal web UI: %s (namespace %s)".formatted(temporal.uiUrl(), temporal.namespace());
  }

  private static String console(GroupConfigFile group, StatusReport report) {
    return group.consoles().keySet().stream()
        .filter(gateway -> !report.unreachableProcesses().containsKey(gateway))
        .map(group.consoles()::get)
        .findFirst()
        .map(web -> "%nconsole: %s (to sign in: backstay console)".formatted(web.origin()))
        .orElse("");
  }

  private Map<Role, Integer> servers(BootstrapOptions host) {
    Map<Role, Integer> servers = new HashMap<>(host.servers());
    if (storages != null) servers.put(Role.STORAGE, storages);
    if (proxies != null) servers.put(Role.PROXY, proxies);
    if (archives != null) servers.put(Role.ARCHIVE, archives);
    if (gateways != null) servers.put(Role.GATEWAY, gateways);
    return servers;
  }
}

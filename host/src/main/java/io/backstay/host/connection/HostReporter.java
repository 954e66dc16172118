package io.backstay.host.connection;

import io.backstay.client.status.HostReport;
import io.backstay.device.ProgramRunner;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.vm.Libvirt;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells all gateways what only this host knows. It runs on threads of its own, so that a hung
 * gateway or libvirt never delays the supervisor or the reports to other gateways. In a group
 * without gateways, it opens no connection and inspects nothing.
 */
public final class HostReporter {
  private static final Duration VM_LIST_INTERVAL = Duration.ofMinutes(1);

  /** The servers of a new group need a moment to start. */
  private static final Duration INITIAL_DELAY = Duration.ofSeconds(5);

  private static final Logger LOG = LoggerFactory.getLogger(HostReporter.class);

  private final GroupLayout layout;
  private final boolean isDefaultDirectory;
  private final Env env;
  private final ProgramRunner programRunner =
      new ProgramRunner(System.getenv().getOrDefault("PATH", ""));
  private final Map<String, Thread> sending = new HashMap<>();

  /** The gateways that did not receive the last report. */
  private final Set<String> missed = ConcurrentHashMap.newKeySet();

  private Duration pause = INITIAL_DELAY;
  private GroupConfigFile lastRead;
  private Optional<GroupConnection> connection = Optional.empty();
  private Optional<PeriodicTask> listing = Optional.empty();
  private volatile Map<String, String> vms = Map.of();

  /**
   * @param isDefaultDirectory whether commands find the group without {@code --dir}
   */
  public HostReporter(
      GroupLayout layout, GroupConfigFile group, boolean isDefaultDirectory, Env env) {
    this.lastRead = group;
    this.layout = layout;
    this.isDefaultDirectory = isDefaultDirectory;
    this.env = env;
  }

  /** Returns the running task. The connection stays open until the process exits. */
  public PeriodicTask start() {
    return new PeriodicTask(env, "report to the gateways", () -> pause, this::report).start();
  }

  private void report() throws IOException {
    pause = HostReport.INTERVAL;
    GroupConfigFile group = currentGroup();
    List<String> gateways = gateways(group);
    sending.keySet().retainAll(gateways);
    missed.retainAll(gateways);
    // Start afresh if nobody is listening: the catalog may have moved, or may have been replaced.
    if (missed.size() == gateways.size()) disconnect();
    if (gateways.isEmpty()) return;
    if (listing.isEmpty())
      listing =
          Optional.of(
              new PeriodicTask(env, "list the virtual machines", VM_LIST_INTERVAL, this::listVms)
                  .startNow());
    HostReport report =
        new HostReport(
            group.host(),
            layout.directory().toString(),
            isDefaultDirectory,
            new LocalHostProbe(layout, group).inspect(env.now()),
            vms);
    Command command = new Command.ReportHost(Bytes.of(Cbor.write(report)));
    if (connection.isEmpty()) connection = Optional.of(new GroupConnection(layout, env));
    ServerRpc servers = connection.get().serverRpc(group);
    for (String gateway : gateways)
      if (!sending.containsKey(gateway) || !sending.get(gateway).isAlive())
        sending.put(
            gateway,
            env.startVirtualThread("report to " + gateway, () -> send(servers, gateway, command)));
  }

  /** A damaged group file is itself worth reporting. */
  private GroupConfigFile currentGroup() {
    try {
      lastRead = GroupConfigFile.read(layout);
    } catch (IOException e) {
      LOG.debug("using the group file as last read: {}", e.toString());
    }
    return lastRead;
  }

  /** Uses only local files. The servers keep their copies of the catalog up to date. */
  private List<String> gateways(GroupConfigFile group) throws IOException {
    Optional<CatalogCopyFinder.StoredCopy> copy =
        group.hosts().isPresent()
            ? new CatalogCopyFinder(layout, group.group()).newest()
            : Optional.empty();
    return copy
        .map(storedCopy -> storedCopy.copy().records().servers())
        .orElse(group.servers())
        .stream()
        .filter(server -> server.role() == Role.GATEWAY)
        .map(ServerRecord::name)
        .toList();
  }

  private void send(ServerRpc servers, String gateway, Command report) {
    try {
      servers.callExpectingSuccess(gateway, report);
      if (missed.remove(gateway)) LOG.info("{} receives this host's reports", gateway);
    } catch (IOException | BackstayException e) {
      if (missed.add(gateway))
        LOG.warn("{} does not receive this host's reports: {}", gateway, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void listVms() {
    try {
      if (programRunner.isInstalled(Libvirt.PROGRAM)) vms = new Libvirt(programRunner).vmNames();
    } catch (IOException e) {
      LOG.debug("libvirt does not list its VMs: {}", e.getMessage());
    }
  }

  private void disconnect() {
    connection.ifPresent(GroupConnection::close);
    connection = Optional.empty();
  }
}

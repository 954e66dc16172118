package io.backstay.host.connection;

import io.backstay.authority.WebCertificate;
import io.backstay.client.status.Host;
import io.backstay.client.status.HostFacts;
import io.backstay.client.status.HostProbe;
import io.backstay.host.bucket.BucketFiles;
import io.backstay.host.group.ActiveRole;
import io.backstay.host.group.CrashLog;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupFiles;
import io.backstay.host.group.Layout;
import io.backstay.host.group.MachineCertificates;
import io.backstay.host.group.Member;
import io.backstay.host.group.MisusedInvitations;
import io.backstay.host.group.SupervisorTasks;
import io.backstay.host.supervisor.LastOutput;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.host.supervisor.Processes;
import io.backstay.model.WebAddress;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Collects facts about this host from /proc and the group's directory. */
public record LocalProbe(Layout layout, GroupFile group) implements HostProbe {
  @Override
  public Host host() {
    GroupFile.TemporalPlace place = group.temporal();
    return new Host(
        group.group(),
        layout.directory().toString(),
        group.isOfFirstHost(),
        group.catalog(),
        group.servers(),
        new Host.Temporal(
            place.address(),
            runsTemporal() ? place.uiUrl() : "",
            place.namespace(),
            runsTemporal()));
  }

  @Override
  public HostFacts facts(Instant now) throws IOException {
    ProcessTable table = ProcessTable.ofThisMachine();
    Map<String, HostFacts.LocalProcess> processes = new TreeMap<>();
    for (String name : Member.stopOrder(group)) processes.put(name, process(table, name, now));
    if (!runsTemporal()) processes.remove(Member.TEMPORAL);
    processes.put(Member.SUPERVISOR, process(table, Member.SUPERVISOR, now));
    processes.put(HostFacts.UPKEEP, process(table, HostFacts.UPKEEP, Optional.empty(), now));
    LostServers lost = LostServers.find(layout, group);

    return new HostFacts(
        processes,
        table.load(),
        lost.missing(),
        lost.names(),
        new CrashLog(layout).all(now),
        layout.simulatedFailures().at(now),
        Confirmations.read(layout.confirmations()).all(),
        new GroupFiles(layout).broken(),
        List.copyOf(new MisusedInvitations(layout).hosts()),
        layout.restores().toString(),
        new BucketFiles(layout).names(),
        new SupervisorTasks(layout).failures());
  }

  private boolean runsTemporal() {
    try {
      return ActiveRole.read(layout, group).runsTemporal();
    } catch (IOException e) {
      return group.temporal().embedded();
    }
  }

  private HostFacts.LocalProcess process(ProcessTable table, String name, Instant now) {
    return process(
        table, name, new Processes(layout, table).find(name).map(ProcessIdentity::pid), now);
  }

  private HostFacts.LocalProcess process(
      ProcessTable table, String name, Optional<Long> pid, Instant now) {
    Path log = name.equals(Member.TEMPORAL) ? layout.printed(name) : layout.log(name);
    return new HostFacts.LocalProcess(
        pid,
        pid.filter(table::isStopped).isPresent(),
        pid.filter(table::isStuck).isPresent(),
        pid.flatMap(ProcessHandle::of).flatMap(process -> process.info().startInstant()),
        new LastOutput(layout).of(name),
        log.toString(),
        new MachineCertificates(layout, group).daysLeft(name, now),
        Optional.ofNullable(group.consoles().get(name))
            .flatMap(WebAddress::tls)
            .flatMap(LocalProbe::end));
  }

  /** Empty if the files are unreadable, as they are for a moment during a renewal. */
  private static Optional<Instant> end(WebAddress.Tls files) {
    try {
      return Optional.of(WebCertificate.read(files).end());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  @Override
  public void seen(Collection<String> servers, Instant now) {
    Confirmations confirmations = Confirmations.read(layout.confirmations());
    servers.forEach(name -> confirmations.confirmed(name, now));
    confirmations.write();
  }
}

package io.backstay.host.connection;

import io.backstay.authority.WebCertificate;
import io.backstay.client.status.HostInspection;
import io.backstay.client.status.HostProbe;
import io.backstay.client.status.HostProfile;
import io.backstay.host.bucket.BucketSettingsStore;
import io.backstay.host.group.ActiveHostStatus;
import io.backstay.host.group.CertificateExpiryCheck;
import io.backstay.host.group.CrashLog;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupFilesChecker;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.InvitationMisuseStore;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.group.TaskFailureFile;
import io.backstay.host.notify.NotifyStore;
import io.backstay.host.supervisor.LastOutputReader;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.host.supervisor.ProcessRegistry;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.model.ConsoleEndpoint;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Collects facts about this host from /proc and the group's directory. */
public final class LocalHostProbe implements HostProbe {
  private final GroupLayout layout;
  private final GroupConfigFile group;

  public LocalHostProbe(GroupLayout layout, GroupConfigFile group) {
    this.layout = layout;
    this.group = group;
  }

  @Override
  public HostProfile hostProfile() {
    GroupConfigFile.TemporalEndpoint place = group.temporal();
    return new HostProfile(
        group.group(),
        layout.directory().toString(),
        group.isFirstHost(),
        group.firstHostCatalogNode(),
        group.servers(),
        new HostProfile.TemporalEndpoint(
            place.address(),
            runsTemporal() ? place.uiUrl() : "",
            place.namespace(),
            runsTemporal()));
  }

  @Override
  public HostInspection inspect(Instant now) throws IOException {
    ProcessTable table = ProcessTable.ofThisHost();
    Map<String, HostInspection.LocalProcess> processes = new TreeMap<>();
    for (String name : ProcessSpec.stopOrder(group)) processes.put(name, process(table, name, now));
    if (!runsTemporal()) processes.remove(ProcessSpec.TEMPORAL);
    processes.put(ProcessSpec.SUPERVISOR, process(table, ProcessSpec.SUPERVISOR, now));
    processes.put(
        HostInspection.UPKEEP, process(table, HostInspection.UPKEEP, Optional.empty(), now));
    LostServerDirectories lost = LostServerDirectories.find(layout, group);

    return new HostInspection(
        processes,
        table.loadPerCpu(),
        lost.missingDirectories(),
        lost.names(),
        new CrashLog(layout).activeAt(now),
        layout.simulatedFailureStore().activeAt(now),
        LastSeenStore.read(layout.lastSeenFile()).all(),
        new GroupFilesChecker(layout).brokenFiles(),
        List.copyOf(new InvitationMisuseStore(layout).hosts()),
        layout.unsignedRestoresDirectory().toString(),
        new BucketSettingsStore(layout).names(),
        new TaskFailureFile(layout).failures(),
        new NotifyStore(layout).failures(now));
  }

  private boolean runsTemporal() {
    try {
      return ActiveHostStatus.read(layout, group).runsTemporal();
    } catch (IOException e) {
      return group.temporal().embedded();
    }
  }

  private HostInspection.LocalProcess process(ProcessTable table, String name, Instant now) {
    return process(
        table, name, new ProcessRegistry(layout, table).find(name).map(ProcessIdentity::pid), now);
  }

  private HostInspection.LocalProcess process(
      ProcessTable table, String name, Optional<Long> pid, Instant now) {
    Path log =
        name.equals(ProcessSpec.TEMPORAL) ? layout.processOutputFile(name) : layout.logFile(name);
    return new HostInspection.LocalProcess(
        pid,
        pid.filter(table::isSuspended).isPresent(),
        pid.filter(table::isStuckExiting).isPresent(),
        pid.flatMap(ProcessHandle::of).flatMap(process -> process.info().startInstant()),
        new LastOutputReader(layout).read(name),
        log.toString(),
        new CertificateExpiryCheck(layout, group).daysLeft(name, now),
        Optional.ofNullable(group.consoles().get(name))
            .flatMap(ConsoleEndpoint::tls)
            .flatMap(LocalHostProbe::end));
  }

  /** Empty if the files are unreadable, as they are for a moment during a renewal. */
  private static Optional<Instant> end(ConsoleEndpoint.Tls files) {
    try {
      return Optional.of(WebCertificate.read(files).expiry());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  @Override
  public void recordServersSeen(Collection<String> servers, Instant now) {
    LastSeenStore lastSeen = LastSeenStore.read(layout.lastSeenFile());
    servers.forEach(name -> lastSeen.recordSeen(name, now));
    lastSeen.write();
  }
}

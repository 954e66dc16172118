package io.backstay.client.status;

import io.backstay.model.ServerRecord;
import io.backstay.wire.CrashSeries;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The hosts whose processes and files a survey knows: the local host, and those that have sent a
 * {@link HostReport}. Facts about a server are taken only from the server's own host.
 */
record InspectedHosts(InspectedHost local, List<InspectedHost> reported) {
  record InspectedHost(HostProfile host, HostInspection info) {
    boolean runsServer(String name) {
      return host.hasServer(name)
          || name.equals(HostInspection.TEMPORAL) && host.temporal().embedded();
    }

    /** The host's name or IP address, for ssh. */
    String address() {
      return host.servers().getFirst().addressHost();
    }
  }

  static InspectedHosts of(
      HostProfile host, HostInspection info, List<HostReport> reports, List<ServerRecord> group) {
    return new InspectedHosts(
        new InspectedHost(host, info),
        reports.stream()
            .map(report -> new InspectedHost(report.toProfile(host, group), report.info()))
            .filter(knownHost -> !knownHost.host().servers().isEmpty())
            .toList());
  }

  /** The other host that runs this server or Temporal, if that host has reported. */
  Optional<InspectedHost> reportingHost(String name) {
    return reported.stream().filter(host -> host.runsServer(name)).findFirst();
  }

  /** Whether anything is known about the process of this server or of Temporal. */
  boolean hasProcessInfo(String name) {
    return local.runsServer(name) || reportingHost(name).isPresent();
  }

  List<CrashSeries> crashes() {
    List<CrashSeries> all = new ArrayList<>(local.info().crashes());
    for (InspectedHost other : reported)
      other.info().crashes().stream()
          .filter(series -> other.runsServer(series.server()))
          .forEach(all::add);
    return all;
  }

  HostInspection infoOf(String name) {
    return reportingHost(name).orElse(local).info();
  }

  HostInspection.LocalProcess process(String name) {
    return infoOf(name).process(name);
  }
}

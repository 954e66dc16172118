package io.backstay.client.status;

import io.backstay.model.ServerRecord;
import io.backstay.wire.Crashes;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The hosts whose processes and files a survey knows: the local host, and those that have sent a
 * {@link HostReport}. Facts about a server are taken only from the server's own host.
 */
record KnownHosts(Known local, List<Known> reported) {
  record Known(Host host, HostFacts facts) {
    boolean runs(String name) {
      return host.has(name) || name.equals(HostFacts.TEMPORAL) && host.temporal().embedded();
    }

    /** The host's name or IP address, for ssh. */
    String address() {
      return host.servers().getFirst().host();
    }
  }

  static KnownHosts of(
      Host host, HostFacts facts, List<HostReport> reports, List<ServerRecord> group) {
    return new KnownHosts(
        new Known(host, facts),
        reports.stream()
            .map(report -> new Known(report.host(host, group), report.facts()))
            .filter(one -> !one.host().servers().isEmpty())
            .toList());
  }

  /** The other host that runs this server or Temporal, if that host has reported. */
  Optional<Known> reporter(String name) {
    return reported.stream().filter(one -> one.runs(name)).findFirst();
  }

  /** Whether anything is known about the process of this server or of Temporal. */
  boolean knows(String name) {
    return local.runs(name) || reporter(name).isPresent();
  }

  List<Crashes> crashes() {
    List<Crashes> all = new ArrayList<>(local.facts().crashes());
    for (Known other : reported)
      other.facts().crashes().stream().filter(one -> other.runs(one.server())).forEach(all::add);
    return all;
  }

  HostFacts factsOf(String name) {
    return reporter(name).orElse(local).facts();
  }

  HostFacts.LocalProcess process(String name) {
    return factsOf(name).process(name);
  }
}

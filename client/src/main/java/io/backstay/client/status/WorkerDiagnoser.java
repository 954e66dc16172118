package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.model.ServerRecord;
import io.backstay.planning.GroupDiagnoser;
import io.backstay.seam.Time;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * Diagnoses the group for a worker. Like an operator's machine, it sees no processes or files.
 *
 * @param group the id of the group
 */
public record WorkerDiagnoser(String group, Servers servers, Time time) implements GroupDiagnoser {
  @Override
  public List<Problem> diagnose() throws IOException, InterruptedException {
    ServerRecord catalog = servers.catalog().membership().first().orElseThrow();
    Host host = new Host(group, "", true, catalog, List.of(), new Host.Temporal("", "", "", false));
    // Temporal needs no probe: it has just delivered this task.
    StatusReport report = new Survey(new NoHost(host), servers, () -> {}, time).take();
    if (report.catalogConfirmed().isEmpty())
      throw new UnreachableException(
          "the catalog does not respond, so the volumes are unknown", null);
    return report.problems();
  }

  private record NoHost(Host host) implements HostProbe {
    @Override
    public HostFacts facts(Instant now) {
      return HostFacts.none(Map.of());
    }

    @Override
    public void seen(Collection<String> servers, Instant now) {}
  }
}

package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.model.ServerRecord;
import io.backstay.planning.GroupDiagnoser;
import io.backstay.platform.Env;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** Diagnoses the group from its servers' responses alone, without inspecting any host. */
public final class RemoteGroupDiagnoser implements GroupDiagnoser {
  private final String group;
  private final ServerRpc servers;
  private final Env env;

  /**
   * @param group the id of the group
   */
  public RemoteGroupDiagnoser(String group, ServerRpc servers, Env env) {
    this.group = group;
    this.servers = servers;
    this.env = env;
  }

  @Override
  public List<Problem> diagnose() throws IOException, InterruptedException {
    ServerRecord catalog =
        servers.fetchCatalog().membership().catalogNodeOnFirstHost().orElseThrow();
    HostProfile host =
        new HostProfile(
            group,
            "",
            true,
            catalog,
            List.of(),
            new HostProfile.TemporalEndpoint("", "", "", false));
    // Temporal is not probed: no caller acts on its state.
    StatusReport report =
        new StatusCollector(new EmptyHostProbe(host), servers, () -> {}, env).collect();
    if (report.catalogConfirmed().isEmpty())
      throw new UnreachableException(
          "the catalog does not respond, so the volumes are unknown", null);
    return report.problems();
  }

  private record EmptyHostProbe(HostProfile hostProfile) implements HostProbe {
    @Override
    public HostInspection inspect(Instant now) {
      return HostInspection.empty(Map.of());
    }

    @Override
    public void recordServersSeen(Collection<String> servers, Instant now) {}
  }
}

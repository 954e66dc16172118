package io.backstay.client.status;

import io.backstay.client.status.StatusReport.ProcessState;
import io.backstay.diagnosis.Problem;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Builds the status of a group whose supervisor and Temporal are up. It lists no servers. */
public final class StatusReportBuilder {
  private final Instant time;
  private Optional<CatalogStatus> catalog = Optional.empty();
  private List<StatusReport.Volume> volumes = List.of();
  private List<Problem> serverProblems = List.of();

  public StatusReportBuilder(Instant time) {
    this.time = time;
  }

  public StatusReportBuilder catalog(CatalogStatus catalog) {
    this.catalog = Optional.of(catalog);
    return this;
  }

  public StatusReportBuilder volumes(StatusReport.Volume... volumes) {
    this.volumes = List.of(volumes);
    return this;
  }

  public StatusReportBuilder serverProblems(List<Problem> serverProblems) {
    this.serverProblems = serverProblems;
    return this;
  }

  public StatusReport build() {
    return new StatusReport(
        "g",
        "/group",
        time,
        new StatusReport.ProcessStatus(Optional.empty(), ProcessState.UP),
        List.of(),
        new StatusReport.Temporal(
            "h0:2",
            "",
            Optional.empty(),
            true,
            "g",
            ProcessState.UP,
            Optional.empty(),
            Optional.empty()),
        Optional.of(time),
        catalog,
        volumes,
        List.of(),
        1,
        List.of(),
        List.of(),
        List.of(),
        Optional.empty(),
        serverProblems);
  }
}

package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.Names;
import io.backstay.wire.Reply;
import io.backstay.wire.ScrubInfo;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Finds the archives that have not read all their data in time. */
final class ScrubDiagnoser {
  private ScrubDiagnoser() {}

  /**
   * @param volumes the answers of the servers, by name
   */
  static List<Problem> diagnose(Map<String, Reply.Volumes> volumes, Instant now) {
    List<Problem> problems = new ArrayList<>();
    new TreeMap<>(volumes)
        .forEach((archive, reported) -> {
          List<String> overdue =
              reported.volumes().stream()
                  .filter(volume ->
                      volume.scrubInfo().filter(scrub -> scrub.isOverdue(now)).isPresent())
                  .map(Reply.VolumeInfo::volume)
                  .toList();
          if (!overdue.isEmpty()) problems.add(problem(archive, overdue));
        });
    return problems;
  }

  private static Problem problem(String archive, List<String> volumes) {
    return new Problem(
        Problem.Kind.SCRUB_OVERDUE,
        Problem.Subject.server(archive),
        "some data has not been read for more than %d days, so damage may go unnoticed: %s"
            .formatted(ScrubInfo.PERIOD.toDays(), Names.formatFirstFew(volumes)),
        Remedy.manual(
            "if %s was stopped, its scrub catches up by itself; otherwise see its log, and scrub now"
                .formatted(archive),
            new RemedyStep.StartWorkflow(new VerifyAllWorkflow.Input(null, archive))));
  }
}

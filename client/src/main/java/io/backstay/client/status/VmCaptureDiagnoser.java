package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.model.CaptureStatus;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.Plan;
import io.backstay.wire.ReportedProblem;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reports a continuous VM whose recent changes are not archived. The archives supply the age, and
 * the storage server the cause. A server that does not respond has its own finding.
 */
record VmCaptureDiagnoser(
    VmVolumes vm, ContinuousBackupStatus capture, VolumeInfoByServer replies) {

  Optional<Problem> diagnose() {
    // The definition gets every point, but a disk's larger diffs may be held up.
    for (VolumeRecord record : vm.all().reversed())
      for (String archive : isAttached(record) ? record.allArchives() : List.<String>of()) {
        Optional<Long> age =
            replies
                .info(archive, record.volume())
                .flatMap(OverdueChecker::newestRestorableTime)
                .map(time -> PipelineStatus.ageSeconds(time, replies.now()));
        if (age.filter(capture::isLate).isPresent())
          return Optional.of(problem(archive, age.get()));
      }
    return Optional.empty();
  }

  private boolean isAttached(VolumeRecord record) {
    return replies
        .info(vm.storageServer(), record.volume())
        .filter(info ->
            info.recordVersion() > 0 && info.findProblem(ReportedProblem.Kind.DETACHED).isEmpty())
        .isPresent();
  }

  private Problem problem(String archive, long ageSeconds) {
    return new Problem(
        Problem.Kind.VM_CONTINUOUS_LATE,
        Problem.Subject.volumeOnServer(vm.definition().volume(), vm.storageServer()),
        "%s lacks the last %s of the changes of VM %s: %s"
            .formatted(
                archive,
                Plan.formatDuration(Duration.ofSeconds(ageSeconds)),
                vm.prefix(),
                cause(archive)),
        Remedy.manual(
            capture.status().filter(status -> status.state().needsBackup()).isPresent()
                ? "a backup starts automatically. To start it now and see any error: backstay backup vm:"
                    + vm.prefix()
                : "the points resume automatically once the cause is gone; to follow them: backstay vm list"));
  }

  private String cause(String archive) {
    if (capture.status().isEmpty())
      return vm.storageServer() + " has not reported on its continuous backup";
    CaptureStatus status = capture.status().get();
    Stream<String> delivery =
        status.deliveryProblems().stream()
            .filter(problem -> problem.archive().equals(archive))
            .map(problem ->
                "%s cannot be delivered: %s".formatted(problem.volume(), problem.reason()))
            .limit(1);
    String causes =
        Stream.concat(status.reason().stream(), delivery).collect(Collectors.joining("; "));
    return causes.isEmpty() ? "the host or the network cannot keep up" : causes;
  }
}

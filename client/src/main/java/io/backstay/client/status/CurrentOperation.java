package io.backstay.client.status;

import io.backstay.client.connection.RunWaitReason;
import io.backstay.model.OperationReport;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.Optional;

/**
 * An operation that a server is currently executing for a volume. If the server sent no details,
 * only the first three fields are set.
 *
 * @param kind such as full-backup, as in {@code run list}
 * @param since when it started
 * @param bytesTotal 0 if not known yet
 * @param waiting the reason, if it is stalled
 */
public record CurrentOperation(
    String volume,
    String kind,
    String server,
    Optional<Instant> since,
    Optional<String> step,
    Optional<Long> bytesDone,
    Optional<Long> bytesTotal,
    Optional<RunWaitReason> waiting) {
  static CurrentOperation of(OperationReport report) {
    return new CurrentOperation(
        report.volume(),
        report.kind().externalName(),
        report.server(),
        Optional.of(report.started()),
        Optional.of(report.step()).filter(step -> !step.isBlank()),
        Optional.of(report.bytesDone()),
        Optional.of(report.bytesTotal()),
        report.waiting().map(RunWaitReason::of));
  }

  static CurrentOperation of(String server, Reply.Vms.LaunchedVmRestore launched) {
    Reply.VmRestoreProgress progress = launched.progress();
    String step =
        !progress.started()
            ? "defining %s"
            : launched.rehearsal() ? "waiting for %s to boot" : "%s is running; copying its data";
    return new CurrentOperation(
        launched.volume(),
        launched.rehearsal() ? "vm-drill" : "restore-vm",
        server,
        Optional.of(launched.since()),
        Optional.of(step.formatted(launched.vm())),
        Optional.of(progress.bytesDone()),
        Optional.of(launched.bytesTotal()),
        progress.waiting().map(reason -> new RunWaitReason("libvirt or an archive", reason)));
  }

  static CurrentOperation withoutDetails(String volume, String kind, String server) {
    return new CurrentOperation(
        volume,
        kind,
        server,
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }
}

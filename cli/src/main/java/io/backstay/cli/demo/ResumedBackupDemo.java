package io.backstay.cli.demo;

import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.run.RunProgress;
import io.backstay.model.BackstayException;
import io.backstay.workflow.backup.FullBackupWorkflow;
import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;

/** Kills the archive server during the full backup of an ordinary disk, and restores the result. */
final class ResumedBackupDemo {
  static final String VOLUME = "disk";

  /** The backup is rate-limited to take this long, so that it can be interrupted. */
  private static final int BACKUP_SECONDS = 8;

  private final DemoGroup demo;
  private final SparseImageReader disk;
  private OptionalLong killedAtBytes = OptionalLong.empty();

  /**
   * The backup that resumed after its archive server was killed.
   *
   * @param killedAtBytes the offset up to which the backup was durable at the time
   * @param bytesResent bytes that were sent twice as a result
   */
  record Result(String volume, long gid, long killedAtBytes, long bytesSent, long bytesResent) {}

  ResumedBackupDemo(DemoGroup demo, SparseImageReader disk) {
    this.demo = demo;
    this.disk = disk;
  }

  Result run() throws IOException, InterruptedException, BackstayException {
    demo.runCommand(
        "volume",
        "add",
        VOLUME,
        "--kind",
        "plain",
        "--device",
        disk.path().toString(),
        "--archive",
        DemoGroup.PRIMARY);
    List<Long> mebibytes = disk.dataOffsets();
    String rate = mebibytes.size() / BACKUP_SECONDS + "MiB/s";
    long killOffset = mebibytes.get(mebibytes.size() / 4);
    demo.printCommand("backup", "full", VOLUME, "--rate-limit", rate);
    FullBackupWorkflow.Result backup =
        demo.client()
            .runs()
            .start(new FullBackupWorkflow.Input(VOLUME, rate, null))
            .await(
                ScratchGroup.QUERY_INTERVAL,
                progress -> {
                  demo.demoPrinter().printProgress(progress);
                  if (killedAtBytes.isEmpty()
                      && progress.bytesDone() >= killOffset
                      && progress.bytesDone() < progress.bytesTotal()) killArchive(progress);
                })
            .result();
    if (killedAtBytes.isEmpty())
      throw DemoGroup.failureError(
          "the archive server could not be killed in time", "the backup had already finished");
    demo.demoPrinter()
        .printStep(
            "the backup resumed and finished; of %s, only %s had to be sent again"
                .formatted(
                    UnitFormat.bytes(backup.bytesSent()), UnitFormat.bytes(backup.bytesResent())));
    demo.restoreAndCompare(disk, VOLUME);
    return new Result(
        VOLUME, backup.gid(), killedAtBytes.getAsLong(), backup.bytesSent(), backup.bytesResent());
  }

  private void killArchive(RunProgress progress) {
    long pid = demo.group().findProcess(DemoGroup.PRIMARY).orElseThrow().pid();
    ProcessHandle.of(pid).orElseThrow().destroyForcibly();
    killedAtBytes = OptionalLong.of(progress.bytesDone());
    demo.demoPrinter()
        .printStep(
            "killed the archive server %s (pid %d) with SIGKILL; the supervisor restarts it"
                .formatted(DemoGroup.PRIMARY, pid));
  }
}

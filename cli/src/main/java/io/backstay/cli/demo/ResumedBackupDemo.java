package io.backstay.cli.demo;

import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.terminal.Quantity;
import io.backstay.client.run.RunProgress;
import io.backstay.model.RefusedException;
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
  private final DiskImage disk;
  private OptionalLong killedAtBytes = OptionalLong.empty();

  /**
   * The backup that resumed after its archive server was killed.
   *
   * @param killedAtBytes the offset up to which the backup was durable at the time
   * @param bytesResent bytes that were sent twice as a result
   */
  record Result(String volume, long gid, long killedAtBytes, long bytesSent, long bytesResent) {}

  ResumedBackupDemo(DemoGroup demo, DiskImage disk) {
    this.demo = demo;
    this.disk = disk;
  }

  Result run() throws IOException, InterruptedException, RefusedException {
    demo.command(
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
    demo.show("backup", "full", VOLUME, "--rate-limit", rate);
    FullBackupWorkflow.Result backup =
        demo.client()
            .runs()
            .start(new FullBackupWorkflow.Input(VOLUME, rate, null))
            .await(
                ScratchGroup.ASK_EVERY,
                progress -> {
                  demo.narration().progress(progress);
                  if (killedAtBytes.isEmpty()
                      && progress.bytesDone() >= killOffset
                      && progress.bytesDone() < progress.bytesTotal()) killArchive(progress);
                })
            .result();
    if (killedAtBytes.isEmpty())
      throw DemoGroup.failed(
          "the archive server could not be killed in time", "the backup had already finished");
    demo.narration()
        .step(
            "the backup resumed and finished; of %s, only %s had to be sent again"
                .formatted(
                    Quantity.bytes(backup.bytesSent()), Quantity.bytes(backup.bytesResent())));
    demo.restoreAndCompare(disk, VOLUME);
    return new Result(
        VOLUME, backup.gid(), killedAtBytes.getAsLong(), backup.bytesSent(), backup.bytesResent());
  }

  private void killArchive(RunProgress progress) {
    long pid = demo.group().process(DemoGroup.PRIMARY).orElseThrow().pid();
    ProcessHandle.of(pid).orElseThrow().destroyForcibly();
    killedAtBytes = OptionalLong.of(progress.bytesDone());
    demo.narration()
        .step(
            "killed the archive server %s (pid %d) with SIGKILL; the supervisor restarts it"
                .formatted(DemoGroup.PRIMARY, pid));
  }
}

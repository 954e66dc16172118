package io.backstay.cli.demo;

import io.backstay.diagnosis.Problem;
import io.backstay.model.RefusedException;
import java.io.IOException;

/**
 * Destroys the primary archive, rebuilds it from the replica, and restores both volumes from it.
 *
 * @param logged the current contents of the logged volume
 * @param plain the contents of the plain volume
 */
record LostArchiveDemo(DemoGroup demo, DiskImage logged, DiskImage plain) {
  /**
   * The recovery of a lost archive.
   *
   * @param recoverySeconds the duration of {@code recover run}
   */
  record Result(String archive, double recoverySeconds) {}

  Result run() throws IOException, InterruptedException, RefusedException {
    Narration narration = demo.narration();
    String archive = DemoGroup.PRIMARY;
    demo.command("replicate", ResumedBackupDemo.VOLUME, "--to", DemoGroup.REPLICA);

    narration.step("disaster: deleting every file of the archive server " + archive);
    DemoDirectory.deleteTree(demo.group().loseServer(archive));
    String finding = Problem.Kind.ARCHIVE_LOST.word();
    demo.group().awaitFindings(finding, kinds -> kinds.contains(finding));
    demo.show("doctor");
    demo.group().run("doctor").out().lines().forEach(narration::detail);

    double start = narration.seconds();
    demo.command("recover", "run", "--yes");
    double seconds = narration.seconds() - start;
    demo.group().awaitHealthy();
    narration.detail(
        "%s has been rebuilt, and both volumes are protected again".formatted(archive));

    demo.restoreAndCompare(logged, ContinuousBackupDemo.VOLUME, "--archive", archive);
    demo.restoreAndCompare(plain, ResumedBackupDemo.VOLUME, "--archive", archive);
    return new Result(archive, seconds);
  }
}

package io.backstay.cli.demo;

import io.backstay.diagnosis.Problem;
import io.backstay.model.BackstayException;
import java.io.IOException;

/**
 * Destroys the primary archive, rebuilds it from the replica, and restores both volumes from it.
 */
final class LostArchiveDemo {
  private final DemoGroup demo;
  private final SparseImageReader logged;
  private final SparseImageReader plain;

  /**
   * @param logged the current contents of the logged volume
   * @param plain the contents of the plain volume
   */
  LostArchiveDemo(DemoGroup demo, SparseImageReader logged, SparseImageReader plain) {
    this.demo = demo;
    this.logged = logged;
    this.plain = plain;
  }

  /**
   * The recovery of a lost archive.
   *
   * @param recoverySeconds the duration of {@code recover run}
   */
  record Result(String archive, double recoverySeconds) {}

  Result run() throws IOException, InterruptedException, BackstayException {
    DemoPrinter demoPrinter = demo.demoPrinter();
    String archive = DemoGroup.PRIMARY;
    demo.runCommand("replicate", ResumedBackupDemo.VOLUME, "--to", DemoGroup.REPLICA);

    demoPrinter.printStep("disaster: deleting every file of the archive server " + archive);
    DemoDirectory.deleteTree(demo.group().simulateServerLoss(archive));
    String finding = Problem.Kind.ARCHIVE_LOST.externalName();
    demo.group().awaitFindings(finding, kinds -> kinds.contains(finding));
    demo.printCommand("doctor");
    demo.group().run("doctor").out().lines().forEach(demoPrinter::printDetail);

    double start = demoPrinter.elapsedSeconds();
    demo.runCommand("recover", "run", "--yes");
    double seconds = demoPrinter.elapsedSeconds() - start;
    demo.group().awaitHealthy();
    demoPrinter.printDetail(
        "%s has been rebuilt, and both volumes are protected again".formatted(archive));

    demo.restoreAndCompare(logged, ContinuousBackupDemo.VOLUME, "--archive", archive);
    demo.restoreAndCompare(plain, ResumedBackupDemo.VOLUME, "--archive", archive);
    return new Result(archive, seconds);
  }
}

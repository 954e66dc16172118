package io.backstay.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Writes files to a logged volume, deletes them, and restores the second before the deletion. */
final class ContinuousBackupDemo {
  static final String VOLUME = "live";

  private final DemoGroup demo;
  private final SparseImageReader disk;
  private final DemoFileStore files;

  ContinuousBackupDemo(DemoGroup demo, SparseImageReader disk, DemoFileStore files) {
    this.demo = demo;
    this.disk = disk;
    this.files = files;
  }

  /**
   * The files that were recovered from continuous backup.
   *
   * @param files number of files that were deleted, recovered and compared
   * @param requestedTime one second before the deletion
   * @param gid the restore point for that time
   */
  record Result(String volume, int files, Instant requestedTime, long gid) {}

  /** Saves the disk as it was before the deletion to {@code intactCopy}. */
  Result run(Path intactCopy) throws IOException, InterruptedException, BackstayException {
    DemoPrinter demoPrinter = demo.demoPrinter();
    ImageToVolumeCopier mirror = protect();

    Map<String, byte[]> written = DemoFileStore.generateFileContents();
    demoPrinter.printStep(
        "writing %d files to %s".formatted(written.size(), files.locationDescription()));
    files.write(disk, written);
    mirror.sync();
    Instant synced = demo.env().now();
    SparseImageReader intact = disk.copyTo(intactCopy);
    awaitArchived(synced);
    demoPrinter.printDetail("the archive has received them, without any backup command");

    Instant before = demo.env().now().truncatedTo(ChronoUnit.MILLIS);
    demo.env().sleep(Duration.ofSeconds(1));
    demoPrinter.printStep("oops: deleting all of them");
    files.deleteAllFiles(disk, written.keySet());
    mirror.sync();
    awaitArchived(demo.env().now());
    requireFiles(Map.of(), disk);

    demoPrinter.printStep("going back to the second before");
    long gid = demo.restoreAndCompare(intact, VOLUME, "--at", before.toString());
    requireFiles(written, demo.restoredImage());
    demoPrinter.printDetail(
        "all %d files are back, and their contents match".formatted(written.size()));
    return new Result(VOLUME, written.size(), before, gid);
  }

  private ImageToVolumeCopier protect() throws IOException, BackstayException {
    demo.runCommand(
        "volume",
        "add",
        VOLUME,
        "--kind",
        "logged",
        "--size",
        (disk.sizeBytes() >> 20) + "M",
        "--archive",
        DemoGroup.PRIMARY + "," + DemoGroup.REPLICA,
        "--cut-interval",
        "1s");
    demo.demoPrinter().printDetail("copying the disk to this volume, over NBD");
    ImageToVolumeCopier mirror = new ImageToVolumeCopier(disk, status().path("nbdUri").asText());
    mirror.sync();
    demo.runCommand("backup", "full", VOLUME);
    demo.demoPrinter().printDetail("from now on, every write is backed up");
    return mirror;
  }

  private void awaitArchived(Instant moment) throws InterruptedException, BackstayException {
    demo.group()
        .pollUntil(
            "the writes to reach the archive",
            () -> status().path("upToDateAt"),
            time -> time.isTextual() && !Instant.parse(time.asText()).isBefore(moment));
  }

  private JsonNode status() throws BackstayException {
    return demo.group().runChecked("volume", "show", VOLUME).path("volume");
  }

  private void requireFiles(Map<String, byte[]> expected, SparseImageReader image)
      throws IOException, InterruptedException, BackstayException {
    Map<String, byte[]> found = files.read(image);
    Set<String> different = new TreeSet<>(expected.keySet());
    different.addAll(found.keySet());
    different.removeIf(name -> Arrays.equals(expected.get(name), found.get(name)));
    if (!different.isEmpty())
      throw DemoGroup.failureError(
          "the files in %s are not as expected".formatted(image.path()), different.toString());
  }
}

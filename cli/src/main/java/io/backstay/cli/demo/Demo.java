package io.backstay.cli.demo;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.TemporalTestServer;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.device.ProgramRunner;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.TemporalServerSetup;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import java.io.Closeable;
import java.io.IOException;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;

/** Runs the parts of the demo one after the other and prints each step. */
final class Demo {
  private static final long DISK_BYTES = 128L << 20;

  private final CliContext cliContext;
  private final CommandRunner commands;
  private final DemoDirectory demoDirectory;
  private final DemoPrinter demoPrinter;
  private final GroupLayout layout;
  private final GroupController group;
  private final ProgramRunner programRunner;

  /**
   * The result of the demo. Every restore in it was compared byte for byte.
   *
   * @param uiUrl Temporal's web UI; an empty string if the demo used the SDK's test server
   * @param consoleUrl signs one browser in; empty unless the group is kept
   * @param sizeBytes the size of each volume
   */
  record Result(
      String directory,
      boolean kept,
      String uiUrl,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> consoleUrl,
      long sizeBytes,
      ContinuousBackupDemo.Result continuousBackup,
      ResumedBackupDemo.Result resumedBackup,
      LostArchiveDemo.Result lostArchive,
      double seconds) {}

  Demo(
      CliContext cliContext,
      CommandRunner commands,
      DemoDirectory demoDirectory,
      DemoPrinter demoPrinter) {
    this.cliContext = cliContext;
    this.commands = commands;
    this.demoDirectory = demoDirectory;
    this.demoPrinter = demoPrinter;
    this.layout = demoDirectory.layout();
    this.group = new GroupController(layout, cliContext.launcher(), cliContext.env());
    this.programRunner = new ProgramRunner(cliContext.searchPath());
  }

  /** Runs on a copy of {@code source}, or else on a new disk. */
  Result run(Optional<SparseImageReader> source)
      throws IOException, InterruptedException, BackstayException {
    SparseImageReader disk = new SparseImageReader(demoDirectory.resolve("live.img"));
    SparseImageReader intact = new SparseImageReader(demoDirectory.resolve("disk.img"));
    DemoFileStore files = prepareDisk(source, disk);
    GroupStartOptions options =
        (demoDirectory.isRetained()
                ? GroupStartOptions.DEFAULT.with(Role.GATEWAY, 1)
                : GroupStartOptions.ownedByThisProcess())
            .with(Role.ARCHIVE, 2);
    try (var _ = startTestServerIfNeeded(options);
        GroupConnection connection = new GroupConnection(layout, cliContext.env())) {
      GroupConfigFile file = start(connection, options);
      ScratchGroup scratch =
          new ScratchGroup(commands, Map.of(), layout.directory(), cliContext.env());
      DemoGroup demo = new DemoGroup(scratch, demoDirectory, demoPrinter, connection.client(file));

      demoPrinter.printHeading("1. Continuous backup: go back to the second before a mistake");
      var continuous = new ContinuousBackupDemo(demo, disk, files).run(intact.path());
      demoPrinter.printHeading("2. The backup of an ordinary disk resumes after a crash");
      var resumed = new ResumedBackupDemo(demo, intact).run();
      demoPrinter.printHeading("3. One command recovers a lost archive");
      var recovered = new LostArchiveDemo(demo, disk, intact).run();

      Optional<String> consoleUrl =
          demoDirectory.isRetained()
              ? Optional.of(scratch.runChecked("console").path("url").asText())
              : Optional.empty();
      return new Result(
          demoDirectory.directory().toString(),
          demoDirectory.isRetained(),
          file.temporal().uiUrl(),
          consoleUrl,
          disk.sizeBytes(),
          continuous,
          resumed,
          recovered,
          demoPrinter.elapsedSeconds());
    }
  }

  /** Creates {@code disk}, and chooses how to store files in it. */
  private DemoFileStore prepareDisk(Optional<SparseImageReader> source, SparseImageReader disk)
      throws IOException, InterruptedException {
    // This directory is unpacked on the host, so an image must not be able to predict its name.
    String directory = "demo-" + HexFormat.of().toHexDigits(cliContext.env().random().nextLong());
    ExtFileStore ext = new ExtFileStore(programRunner, demoDirectory.directory(), directory);
    boolean hasPrograms = programRunner.missingPrograms(ExtFileStore.PROGRAMS).isEmpty();
    if (source.isPresent()) {
      demoPrinter.printStep("copying %s; the original is only read".formatted(source.get().path()));
      source.get().copyTo(disk.path());
    } else {
      demoPrinter.printStep(
          "creating a disk image" + (hasPrograms ? " with an ext4 file system" : ""));
      disk.extend(DISK_BYTES);
      if (hasPrograms) ext.createFileSystem(disk);
    }
    Optional<String> problem =
        hasPrograms ? ext.unusableReason(disk) : Optional.of("e2fsprogs is not installed");
    if (problem.isEmpty()) return ext;
    demoPrinter.printDetail(
        "%s, so the demo appends %s for its own files"
            .formatted(problem.get(), UnitFormat.bytes(DemoFileStore.SPACE_BYTES)));
    disk.extend(DemoFileStore.SPACE_BYTES);
    return new ZipFileStore();
  }

  /** Building the real server takes minutes, which is worthwhile only for a group that is kept. */
  private Closeable startTestServerIfNeeded(GroupStartOptions options)
      throws IOException, InterruptedException, BackstayException {
    if (demoDirectory.isRetained()
        || new TemporalServerSetup(layout, cliContext.launcher()).isInstalled()) return () -> {};
    demoPrinter.printStep(
        "the Temporal server is not built yet, so the demo uses the SDK's test server");
    demoPrinter.printDetail(
        "it has no web UI and keeps workflows only in memory; 'backstay up' builds the real one");
    return TemporalTestServer.createGroup(layout, options, cliContext.env());
  }

  private GroupConfigFile start(GroupConnection connection, GroupStartOptions options)
      throws IOException, InterruptedException, BackstayException {
    demoPrinter.printStep("starting a group in " + demoDirectory.directory());
    GroupConfigFile file = group.up(options, connection, demoPrinter::printDetail);
    String uiUrl = file.temporal().uiUrl();
    if (!uiUrl.isEmpty()) demoPrinter.printDetail("Temporal web UI: " + uiUrl);
    return file;
  }
}

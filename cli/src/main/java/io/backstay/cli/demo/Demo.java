package io.backstay.cli.demo;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.command.Shell;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.TemporalTestServer;
import io.backstay.cli.terminal.Quantity;
import io.backstay.device.Tools;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.TemporalServer;
import io.backstay.host.supervisor.Group;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import java.io.Closeable;
import java.io.IOException;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;

/** Runs the parts of the demo one after the other and prints each step. */
final class Demo {
  private static final long DISK_BYTES = 128L << 20;

  private final Shell shell;
  private final CommandRunner commands;
  private final DemoDirectory place;
  private final Narration narration;
  private final Layout layout;
  private final Group group;
  private final Tools tools;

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

  Demo(Shell shell, CommandRunner commands, DemoDirectory place, Narration narration) {
    this.shell = shell;
    this.commands = commands;
    this.place = place;
    this.narration = narration;
    this.layout = place.layout();
    this.group = new Group(layout, shell.launch(), shell.time());
    this.tools = new Tools(shell.path());
  }

  /** Runs on a copy of {@code source}, or else on a new disk. */
  Result run(Optional<DiskImage> source)
      throws IOException, InterruptedException, RefusedException {
    DiskImage disk = new DiskImage(place.resolve("live.img"));
    DiskImage intact = new DiskImage(place.resolve("disk.img"));
    DemoFiles files = prepareDisk(source, disk);
    GroupOptions options =
        (place.kept()
                ? GroupOptions.DEFAULT.with(Role.GATEWAY, 1)
                : GroupOptions.onlyWhileThisProcess())
            .with(Role.ARCHIVE, 2);
    try (var _ = startTestServerIfNeeded(options);
        GroupConnection connection = new GroupConnection(layout, shell.time())) {
      GroupFile file = start(connection, options);
      ScratchGroup scratch = new ScratchGroup(commands, Map.of(), layout.directory(), shell.time());
      DemoGroup demo = new DemoGroup(scratch, place, narration, connection.client(file));

      narration.heading("1. Continuous backup: go back to the second before a mistake");
      var continuous = new ContinuousBackupDemo(demo, disk, files).run(intact.path());
      narration.heading("2. The backup of an ordinary disk resumes after a crash");
      var resumed = new ResumedBackupDemo(demo, intact).run();
      narration.heading("3. One command recovers a lost archive");
      var recovered = new LostArchiveDemo(demo, disk, intact).run();

      Optional<String> consoleUrl =
          place.kept()
              ? Optional.of(scratch.succeed("console").path("url").asText())
              : Optional.empty();
      return new Result(
          place.directory().toString(),
          place.kept(),
          file.temporal().uiUrl(),
          consoleUrl,
          disk.sizeBytes(),
          continuous,
          resumed,
          recovered,
          narration.seconds());
    }
  }

  /** Creates {@code disk}, and chooses how to store files in it. */
  private DemoFiles prepareDisk(Optional<DiskImage> source, DiskImage disk)
      throws IOException, InterruptedException {
    // This directory is unpacked on the host, so an image must not be able to predict its name.
    String directory = "demo-" + HexFormat.of().toHexDigits(shell.time().random().nextLong());
    ExtFiles ext = new ExtFiles(tools, place.directory(), directory);
    boolean hasPrograms = tools.missing(ExtFiles.PROGRAMS).isEmpty();
    if (source.isPresent()) {
      narration.step("copying %s; the original is only read".formatted(source.get().path()));
      source.get().copyTo(disk.path());
    } else {
      narration.step("creating a disk image" + (hasPrograms ? " with an ext4 file system" : ""));
      disk.extend(DISK_BYTES);
      if (hasPrograms) ext.format(disk);
    }
    Optional<String> problem =
        hasPrograms ? ext.checkUsable(disk) : Optional.of("e2fsprogs is not installed");
    if (problem.isEmpty()) return ext;
    narration.detail(
        "%s, so the demo appends %s for its own files"
            .formatted(problem.get(), Quantity.bytes(DemoFiles.SPACE_BYTES)));
    disk.extend(DemoFiles.SPACE_BYTES);
    return new ZipFiles();
  }

  /** Building the real server takes minutes, which is worthwhile only for a group that is kept. */
  private Closeable startTestServerIfNeeded(GroupOptions options)
      throws IOException, InterruptedException, RefusedException {
    if (place.kept() || new TemporalServer(layout, shell.launch()).isInstalled()) return () -> {};
    narration.step("the Temporal server is not built yet, so the demo uses the SDK's test server");
    narration.detail(
        "it has no web UI and keeps workflows only in memory; 'backstay up' builds the real one");
    return TemporalTestServer.createGroup(layout, options, shell.time());
  }

  private GroupFile start(GroupConnection connection, GroupOptions options)
      throws IOException, InterruptedException, RefusedException {
    narration.step("starting a group in " + place.directory());
    GroupFile file = group.up(options, connection, narration::detail);
    String uiUrl = file.temporal().uiUrl();
    if (!uiUrl.isEmpty()) narration.detail("Temporal web UI: " + uiUrl);
    return file;
  }
}

package io.backstay.cli.volume;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.point.PointCommands;
import io.backstay.cli.status.PipelineFormatter;
import io.backstay.cli.status.StatusCommand;
import io.backstay.cli.terminal.SizeConverter;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.ServerDiskUsage;
import io.backstay.client.status.StatusReport;
import io.backstay.client.volume.ServedVolumeClient;
import io.backstay.client.volume.VolumeClient;
import io.backstay.model.BackstayException;
import io.backstay.nbd.NbdClient;
import io.backstay.wire.AttachmentStatus;
import io.backstay.workflow.volume.VolumeLogSettings;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code volume show | resize}. Also registers the other volume commands. */
@Command(
    name = "volume",
    description = "Add, show, change and delete volumes.",
    footer = "  backstay volume add vol0 --kind plain --device /srv/disk.img")
public final class VolumeCommands {
  private VolumeCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    CommandLine line =
        new CommandLine(new VolumeCommands())
            .addSubcommand(new AddVolumeCommand().bindContext(cliContext))
            .addSubcommand(new AttachVolumeCommand().bindContext(cliContext))
            .addSubcommand(new DetachVolumeCommand().bindContext(cliContext))
            .addSubcommand(new ListVolumesCommand().bindContext(cliContext))
            .addSubcommand(new Show().bindContext(cliContext))
            .addSubcommand(new SetVolumeCommand().bindContext(cliContext))
            .addSubcommand(new Resize().bindContext(cliContext))
            .addSubcommand(new AdoptVolumeCommand().bindContext(cliContext))
            .addSubcommand(new RetireVolumeCommand().bindContext(cliContext))
            .addSubcommand(new DeleteVolumeCommand().bindContext(cliContext))
            .addSubcommand(new UndeleteVolumeCommand().bindContext(cliContext))
            .addSubcommand(StandbyServerCommands.of(cliContext))
            .addSubcommand(new NbdClientCertificateCommand().bindContext(cliContext));
    ServingCommands.addTo(line, cliContext);
    return line;
  }

  @Command(
      name = "show",
      description =
          "Show one volume: the age of its newest restorable point, how up to date each"
              + " server is, and its newest points. 'backstay point list' shows all points.",
      footer = "  backstay volume show vol0")
  public static final class Show extends SingleVolumeCommand {
    @Option(
        names = "--hooks",
        description = "Show only the volume's hooks. Works only on the storage server's host.")
    private boolean hooks;

    @Override
    public Integer call() throws Exception {
      if (hooks) print(HookOptions.current(cliContext, volume), HookOptions::text);
      else print(cliContext.client().volumes().describe(volume), Show::text);
      return 0;
    }

    public static String text(VolumeClient.VolumeDetails volumeDetails) {
      StatusReport.Volume volume = volumeDetails.volume();
      List<String> lines = new ArrayList<>();
      lines.add(
          "%s: %s, %s, %s"
              .formatted(
                  volume.name(),
                  volume.kind().externalName(),
                  UnitFormat.bytes(volume.sizeBytes()),
                  StatusReport.describeVolumeState(volume.state(), volume.nbdUri().isPresent())));
      lines.add("  protected: " + volume.protection().description());
      lines.add("  age:      " + StatusCommand.newestPointAgeText(volume));
      volume
          .proven()
          .ifPresent(
              time -> lines.add("  proven:   matched the source at " + UnitFormat.time(time)));
      String use = volume.state().equals(StatusReport.RETIRED) ? "released" : "read";
      lines.add("  device:   %s, %s by %s".formatted(volume.device(), use, volume.storage()));
      volume.attachment().ifPresent(device -> lines.add("  attached: " + text(device)));
      lines.add("  nbd:      " + volume.nbdUri().orElseGet(() -> notServed(volume)));
      if (volume.attachment().isEmpty())
        volume.nbdUri().ifPresent(uri -> lines.add("  qemu:     " + reconnectOptions(uri)));
      if (!volume.clients().isEmpty())
        lines.add("  clients:  " + String.join(", ", volume.clients()));
      for (StatusReport.StandbyServerStatus standby : volume.standbys())
        lines.add("  standby:  " + standby.description());
      lines.add("  log:      " + volume.log().map(LogStatusFormatter::format).orElse("none"));
      volumeDetails.settings().ifPresent(settings -> lines.add("  settings: " + text(settings)));
      PipelineFormatter.lines(volume.hops()).forEach(line -> lines.add("  " + line));
      for (ServerDiskUsage disk : volumeDetails.disks()) lines.add("  disk:     " + disk.text());
      for (String error : volume.errors()) lines.add("! " + UnitFormat.localizeTimes(error));
      if (!volumeDetails.share()) lines.add("  share:    no");
      return String.join("\n", lines)
          + "\n\n"
          + volumeDetails
              .points()
              .map(points ->
                  PointCommands.formatPointTable(points) + others(volumeDetails, points.size()))
              .orElse("no points: " + volume.primary() + " cannot be reached");
    }

    private static String text(AttachmentStatus status) {
      if (status.device().isEmpty()) return status.path() + ", missing";
      return "%s (%s%s), %s"
          .formatted(
              status.path(),
              status.device().get(),
              status.driver().equals(Optional.of(AttachmentStatus.Driver.FUSE)) ? " on FUSE" : "",
              status.users().isEmpty() ? "not in use" : String.join(", ", status.users()));
    }

    /** With a plain URI, QEMU reports I/O errors whenever the storage server restarts. */
    private static String reconnectOptions(String uri) {
      return "to survive restarts, use driver=nbd,export=%s,reconnect-delay=86400"
          .formatted(NbdClient.parseExportName(uri));
    }

    private static String notServed(StatusReport.Volume volume) {
      return volume.state().equals(StatusReport.ProcessState.UNKNOWN.name())
          ? "unknown, %s does not answer".formatted(volume.storage())
          : "not served";
    }

    private static String text(VolumeLogSettings settings) {
      return settings.displayValues().entrySet().stream()
          .map(entry -> entry.getKey() + " " + entry.getValue())
          .collect(Collectors.joining("; "));
    }

    private static String others(VolumeClient.VolumeDetails volumeDetails, int notified) {
      return volumeDetails
          .pointCount()
          .filter(count -> count > notified)
          .map(count ->
              "%nthe newest %d of %d points; to see all: backstay point list %s"
                  .formatted(notified, count, volumeDetails.volume().name()))
          .orElse("");
    }
  }

  @Command(
      name = "resize",
      description =
          "Enlarge a volume while it is in use. Volumes cannot shrink. If the data is on your"
              + " own device, enlarge the device first. Existing points keep their size. An attached device grows at once; other NBD clients must reconnect.",
      footer = "  backstay volume resize vol0 --size 20G")
  public static final class Resize extends SingleVolumeCommand {
    @Option(
        names = "--size",
        required = true,
        paramLabel = "SIZE",
        converter = SizeConverter.class,
        description = "New size, such as 20G; a multiple of 4096 bytes.")
    private Long sizeBytes;

    @Override
    public Integer call() throws Exception {
      var input = new io.backstay.workflow.volume.ResizeWorkflow.Input(volume, sizeBytes);
      int exit = run(input);
      if (exit == 0) explain();
      return exit;
    }

    private void explain() throws InterruptedException {
      ServedVolumeClient serving;
      try {
        serving = cliContext.client().volumes().servedVolumeClient(volume, null);
      } catch (BackstayException | IOException e) {
        return; // It is a plain volume, or its server has just stopped. The resize has succeeded.
      }
      serving
          .attachment()
          .ifPresent(device ->
              cliContext.printProgress(
                  "now enlarge the file system on %s, with resize2fs or xfs_growfs"
                      .formatted(device.path())));
      if (!serving.nbdClients().isEmpty())
        cliContext.printProgress(
            "these clients see the new size only after they reconnect: "
                + String.join(", ", serving.nbdClients()));
    }
  }
}

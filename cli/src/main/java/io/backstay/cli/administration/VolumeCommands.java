package io.backstay.cli.administration;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.VolumeCommand;
import io.backstay.cli.hook.HookCommand;
import io.backstay.cli.point.PointCommands;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Sizes;
import io.backstay.client.status.ServerDisk;
import io.backstay.client.status.StatusReport;
import io.backstay.client.volume.VolumeClient;
import io.backstay.policy.VolumeSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code volume show | resize}. Also registers the other volume commands. */
@Command(
    name = "volume",
    description = "Add, show, change and remove volumes.",
    footer = "  backstay volume add vol0 --kind plain --device /srv/disk.img")
public final class VolumeCommands {
  private VolumeCommands() {}

  public static CommandLine of(Shell shell) {
    CommandLine line =
        new CommandLine(new VolumeCommands())
            .addSubcommand(new AddVolumeCommand().in(shell))
            .addSubcommand(new ListVolumes().in(shell))
            .addSubcommand(new Show().in(shell))
            .addSubcommand(new SetVolumeCommand().in(shell))
            .addSubcommand(new Resize().in(shell))
            .addSubcommand(new AdoptCommand().in(shell))
            .addSubcommand(new ClearVolumeCommand().in(shell))
            .addSubcommand(StandbyCommands.of(shell))
            .addSubcommand(new HookCommand().in(shell))
            .addSubcommand(new ClientCommand().in(shell));
    ServingCommands.addTo(line, shell);
    return line;
  }

  @Command(
      name = "show",
      description =
          "Show one volume: the age of its newest restorable point, how up to date each"
              + " server is, and its newest points. 'backstay point list' shows all points.",
      footer = "  backstay volume show vol0")
  static final class Show extends VolumeCommand {

    @Override
    public Integer call() throws Exception {
      print(shell.client().volumes().show(volume), Show::text);
      return 0;
    }

    static String text(VolumeClient.Shown shown) {
      StatusReport.Volume volume = shown.volume();
      List<String> lines = new ArrayList<>();
      lines.add(
          "%s: %s, %s, %s"
              .formatted(
                  volume.name(),
                  volume.kind().word(),
                  Quantity.bytes(volume.sizeBytes()),
                  StatusReport.stateWords(volume.state(), volume.nbdUri().isPresent())));
      lines.add("  protected: " + volume.protection().words());
      lines.add("  age:      " + StatusCommand.age(volume));
      volume
          .proven()
          .ifPresent(time -> lines.add("  proven:   matched the source at " + Quantity.time(time)));
      lines.add("  device:   %s, read by %s".formatted(volume.device(), volume.storage()));
      lines.add("  nbd:      " + volume.nbdUri().orElseGet(() -> notServed(volume)));
      for (StatusReport.Standby standby : volume.standbys())
        lines.add("  standby:  " + standby.words());
      lines.add("  log:      " + volume.log().map(LogText::text).orElse("none"));
      shown.settings().ifPresent(settings -> lines.add("  settings: " + text(settings)));
      HopsText.lines(volume.hops()).forEach(line -> lines.add("  " + line));
      for (ServerDisk disk : shown.disks()) lines.add("  disk:     " + disk.text());
      for (String trouble : volume.trouble()) lines.add("! " + Quantity.times(trouble));
      return String.join("\n", lines)
          + "\n\n"
          + shown
              .points()
              .map(points -> PointCommands.table(points) + others(shown, points.size()))
              .orElse("no points: " + volume.primary() + " cannot be reached");
    }

    private static String notServed(StatusReport.Volume volume) {
      return volume.state().equals(StatusReport.State.UNKNOWN.name())
          ? "unknown, %s does not answer".formatted(volume.storage())
          : "not served";
    }

    private static String text(VolumeSettings settings) {
      return settings.words().entrySet().stream()
          .map(one -> one.getKey() + " " + one.getValue())
          .collect(Collectors.joining("; "));
    }

    private static String others(VolumeClient.Shown shown, int told) {
      return shown
          .pointCount()
          .filter(count -> count > told)
          .map(count ->
              "%nthe newest %d of %d points; to see all: backstay point list %s"
                  .formatted(told, count, shown.volume().name()))
          .orElse("");
    }
  }

  @Command(
      name = "resize",
      description =
          "Enlarge a volume while it is in use. Volumes cannot shrink. If the data is on your"
              + " own device, enlarge the device first. Existing points keep their size.",
      footer = "  backstay volume resize vol0 --size 20G")
  public static final class Resize extends VolumeCommand {
    @Option(
        names = "--size",
        required = true,
        paramLabel = "SIZE",
        converter = Sizes.class,
        description = "New size, such as 20G; a multiple of 4096 bytes.")
    private Long sizeBytes;

    @Override
    public Integer call() throws Exception {
      var input = new io.backstay.workflow.Resize.Input(volume, sizeBytes);
      return run(input);
    }
  }
}

package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOption;
import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.DryRunOption;
import io.backstay.cli.command.OwnMount;
import io.backstay.cli.command.RateLimitOption;
import io.backstay.cli.command.ResultTexts;
import io.backstay.cli.command.ServerPath;
import io.backstay.cli.command.VolumeCommand;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.convert.FileProgress;
import io.backstay.client.connection.DryRunObstacles;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.file.ImageFile;
import io.backstay.client.point.DirectRestore;
import io.backstay.client.point.InPlaceEffect;
import io.backstay.client.point.RestoreEffect;
import io.backstay.client.run.Completed;
import io.backstay.host.attach.LocalAttachment;
import io.backstay.host.group.GroupFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.core.Rate;
import io.backstay.workflow.core.WhichPoint;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code restore}: writes a point to a file or device, or to the volume itself. */
@Command(
    name = "restore",
    description = {
      "Restore a point of a volume to a file or block device. Default: the newest point.",
      "The target must be empty, unless you specify --overwrite.",
      "With --in-place, the point is restored into the volume itself, after data loss or to"
          + " undo a mistake. The volume is not served during the restore. The command is refused"
          + " while an NBD client is connected or the attached device is in use. On the volume's host, a mount made by 'volume attach --mount' is unmounted and mounted again."
    },
    footer = {
      "  backstay restore vol0 --to /srv/restored.img --dry-run",
      "  backstay restore vol0 --to /srv/restored.img",
      "  backstay restore vol0 --gid 7 --to /srv/restored.img",
      "  backstay restore vol0 --label before-upgrade --to /srv/restored.img",
      "  backstay restore vol0 --at '2026-11-21 08:00' --max-gap 1h --to n0:/dev/vg/lv0"
          + " --overwrite",
      "  backstay restore vol0 --in-place --at '2026-11-21 08:00'"
    })
public final class RestoreCommand extends VolumeCommand {
  @Mixin private PointOptions point;

  @ArgGroup(multiplicity = "1")
  private Where where;

  /** Exactly one of these options is required. */
  static final class Where {
    @Option(
        names = "--to",
        paramLabel = "[NODE:]PATH",
        converter = ServerPath.class,
        description =
            "Target file or block device: a path on this host, or NODE:/path on another host.")
    private String to;

    @Option(
        names = "--in-place",
        description = "Replace the contents of the volume itself. Asks for confirmation.")
    private boolean inPlace;
  }

  @Mixin private ArchiveOption archive;

  @Option(
      names = "--overwrite",
      description = "Overwrite a target that contains data. Asks for confirmation.")
  private boolean overwrite;

  @Option(
      names = "--discard",
      description =
          "With --in-place: do not save a copy of the volume's current data. By default, that"
              + " data is copied first if no point contains it and there is enough space. Copying"
              + " takes time if the file system does not support reflinks.")
  private boolean discard;

  @Mixin private DryRunOption dryRun;

  @Mixin private YesOption yes;

  @Mixin private DetachOption detach;

  @Option(
      names = "--direct",
      description =
          "With --to: restore straight from an archive, without Temporal and the catalog. This is the default while Temporal is not available. If the command is interrupted, repeat it.")
  private boolean direct;

  @Mixin private RateLimitOption rateLimit;

  @Override
  public Integer call() throws Exception {
    WhichPoint which =
        point.which(shell); // Evaluated only once, so that "now" means the same moment everywhere.
    if (direct && (where.inPlace || detach.isSet()))
      throw new IllegalArgumentException("--direct cannot be combined with --in-place or --detach");
    if (where.inPlace) return inPlace(which);
    if (discard) throw new IllegalArgumentException("--discard requires --in-place");
    input(which, where.to); // Validates the options.
    if (shell.group().isOfOperator() && where.to.startsWith("/")) return toThisMachine(which);
    String to = shell.group().place(where.to);
    if (!dryRun.isSet() && !detach.isSet() && (direct || isWithoutRuns()))
      return withoutRun(which, to);
    if (dryRun.isSet() || (overwrite && !yes.isSet())) {
      preview(
          shell
              .client()
              .points()
              .previewRestore(volume, which, archive.name(), Place.parse("target", to)),
          to);
      if (dryRun.isSet()) return 0;
    }
    return run(input(which, to), detach.stay());
  }

  /** Whether no run can be started, because Temporal or its host is down. */
  private boolean isWithoutRuns() throws RefusedException, IOException, InterruptedException {
    try {
      shell.client().runs().requireAvailable();
      return false;
    } catch (UnreachableException e) {
      // While the first host is alive, it is the better place for a restore.
      boolean isElsewhere =
          e.getCause() instanceof NoOperatorKeyException && !shell.localGroup().isFirstHostLost();
      if (isElsewhere) throw e;
      return true;
    }
  }

  /** Restores straight from an archive (rule C18). */
  private int withoutRun(WhichPoint which, String to)
      throws RefusedException, IOException, InterruptedException {
    GroupFile group = shell.group();
    Place place = Place.parse("target", to);
    boolean isLocal = place.node().map(group.node()::equals).orElse(true);
    if (overwrite && !isLocal)
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.UNREACHABLE,
                  "data on another host can be overwritten only by a run, and Temporal is not available")
              .attempted("restore %s to %s".formatted(volume, to))
              .next("restore to a new file or an empty device, or run the command on that host"));
    shell
        .output()
        .say(
            (direct ? "" : "Temporal is not available. ")
                + "This restore comes straight from an archive, and is not a durable run: if it is interrupted, repeat the command");
    if (isLocal && (overwrite || !shell.localGroup().connection().operator().exist()))
      return toFile(
          which, Path.of(place.path()), shell.localGroup().prepareReading(volume, archive.name()));
    RestoreWorkflow.Result result;
    try (FileProgress progress = new FileProgress(shell)) {
      result =
          new DirectRestore(shell.client().connection())
              .run(
                  input(which, to),
                  report -> progress.at("restoring", report.bytesDone(), report.bytesTotal()));
    }
    shell.output().object(new Completed<>("", "", result), () -> ResultTexts.text(result));
    return 0;
  }

  /** Prints the effect of a dry run, or else asks for confirmation. */
  private void preview(RestoreEffect effect, String to) throws RefusedException, IOException {
    if (dryRun.isSet()) {
      print(effect, RestoreText::of);
      return;
    }
    DryRunObstacles.requireNone(effect.obstacles());
    shell.output().say(RestoreText.of(effect));
    new Confirmation(shell).ask(volume, "the data in " + to);
  }

  private int toThisMachine(WhichPoint which)
      throws RefusedException, IOException, InterruptedException {
    if (detach.isSet())
      throw new IllegalArgumentException(
          "--detach requires a target on a host of the group: HOST:/path");
    return toFile(which, Path.of(where.to), archive.name());
  }

  /** This process writes the file itself. */
  private int toFile(WhichPoint which, Path file, String from)
      throws RefusedException, IOException, InterruptedException {
    LocalRestore restore =
        new LocalRestore(
            shell, shell.client().points().find(volume, which, from), shell.group().node(), file);
    if (dryRun.isSet() || (overwrite && !yes.isSet())) preview(restore.effect(), file.toString());
    if (!dryRun.isSet())
      restore.run(
          overwrite ? ImageFile.Existing.REPLACE : ImageFile.Existing.REFUSE,
          Rate.bytesPerSecond(rateLimit.rate()));
    return 0;
  }

  private RestoreWorkflow.Input input(WhichPoint which, String to) {
    return new RestoreWorkflow.Input(
        volume,
        which.gid(),
        which.at(),
        which.label(),
        which.maxGap(),
        to,
        overwrite,
        rateLimit.rate(),
        archive.name(),
        null);
  }

  private int inPlace(WhichPoint which) throws RefusedException, IOException, InterruptedException {
    if (overwrite || rateLimit.rate() != null)
      throw new IllegalArgumentException("--overwrite and --rate-limit require --to");
    RestoreSourceWorkflow.Input input = inPlaceInput(which, archive.name());
    Optional<LocalAttachment> attachment = shell.attachments().find(volume);
    Optional<Path> mounted =
        attachment.isPresent() ? attachment.get().ownMount() : Optional.empty();
    if (dryRun.isSet() || !yes.isSet()) {
      InPlaceEffect effect =
          shell.client().points().previewRestore(input, mounted.map(Path::toString));
      if (dryRun.isSet()) {
        print(effect, RestoreText::of);
        return 0;
      }
      DryRunObstacles.requireNone(effect.obstacles());
      shell.output().say(RestoreText.of(effect));
      new Confirmation(shell).ask(volume, "the current data of " + volume);
      // The operator has agreed to continue without the primary archive, so the run need not wait
      // for it.
      if (effect.away().isPresent()) input = inPlaceInput(which, effect.archive());
    }
    return mounted.isPresent() ? runUnmounted(input, attachment.get()) : run(input, detach.stay());
  }

  /** The storage server mounts the restored volume by itself, even if this command has exited. */
  private int runUnmounted(RestoreSourceWorkflow.Input input, LocalAttachment attachment)
      throws RefusedException, IOException, InterruptedException {
    OwnMount.requireResponsive(shell, volume);
    attachment.release();
    int exit;
    try {
      exit = run(input, detach.stay());
    } catch (RefusedException e) {
      attachment.remount(); // Unless data was overwritten, the old device still exists.
      throw e;
    }
    if (!detach.isSet()) attachment.remount();
    return exit;
  }

  private RestoreSourceWorkflow.Input inPlaceInput(WhichPoint which, String from) {
    return new RestoreSourceWorkflow.Input(
        volume,
        which.gid(),
        which.at(),
        which.label(),
        which.maxGap(),
        from,
        discard ? true : null);
  }
}

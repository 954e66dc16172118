package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOption;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.DryRunOption;
import io.backstay.cli.command.RateLimitOption;
import io.backstay.cli.command.ResultFormatter;
import io.backstay.cli.command.ServerPathConverter;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.command.UnmountHangCheck;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.convert.FileProgressPrinter;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.connection.PreconditionErrors;
import io.backstay.client.file.ImageFileWriter;
import io.backstay.client.point.InPlaceRestorePreview;
import io.backstay.client.point.RestorePreview;
import io.backstay.client.point.WorkflowlessRestore;
import io.backstay.client.run.CompletedRun;
import io.backstay.host.attach.LocalAttachment;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RateParser;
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
public final class RestoreCommand extends SingleVolumeCommand {
  @Mixin private PointOptions point;

  @ArgGroup(multiplicity = "1")
  private DestinationOptions destination;

  /** Exactly one of these options is required. */
  static final class DestinationOptions {
    @Option(
        names = "--to",
        paramLabel = "[HOST:]PATH",
        converter = ServerPathConverter.class,
        description =
            "Target file or block device: a path on this host, or HOST:/path on another host.")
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
    PointSelector which =
        point.selector(
            cliContext); // Evaluated only once, so that "now" means the same moment everywhere.
    if (direct && (destination.inPlace || detach.isSet()))
      throw new IllegalArgumentException("--direct cannot be combined with --in-place or --detach");
    if (destination.inPlace) return restoreInPlace(which);
    if (discard) throw new IllegalArgumentException("--discard requires --in-place");
    input(which, destination.to); // Validates the options.
    if (cliContext.requireRunningGroup().isOperatorHost() && destination.to.startsWith("/"))
      return restoreToThisHost(which);
    String to = cliContext.requireRunningGroup().qualifyPathWithHost(destination.to);
    if (!dryRun.isSet() && !detach.isSet() && (direct || isDirectRestore()))
      return restoreDirectly(which, to);
    if (dryRun.isSet() || (overwrite && !yes.isSet())) {
      preview(
          cliContext
              .client()
              .points()
              .previewRestore(volume, which, archive.name(), HostPath.parse("target", to)),
          to);
      if (dryRun.isSet()) return 0;
    }
    return run(input(which, to), detach.waitMode());
  }

  /** Whether no run can be started, because Temporal or its host is down. */
  private boolean isDirectRestore() throws BackstayException, IOException, InterruptedException {
    try {
      cliContext.client().runs().requireCanStartRuns();
      return false;
    } catch (UnreachableException e) {
      // While the first host is alive, it is the better place for a restore.
      boolean isRemote =
          e.getCause() instanceof NoOperatorKeyException
              && !cliContext.localGroup().isFirstHostUnreachable();
      if (isRemote) throw e;
      return true;
    }
  }

  /** Restores straight from an archive. */
  private int restoreDirectly(PointSelector which, String to)
      throws BackstayException, IOException, InterruptedException {
    GroupConfigFile group = cliContext.requireRunningGroup();
    HostPath hostPath = HostPath.parse("target", to);
    boolean isLocal = hostPath.host().map(group.host()::equals).orElse(true);
    if (overwrite && !isLocal)
      throw ErrorCode.UNREACHABLE
          .exception(
              "data on another host can be overwritten only by a run, and Temporal is not available")
          .attempted("restore %s to %s".formatted(volume, to))
          .next("restore to a new file or an empty device, or run the command on that host");
    cliContext
        .output()
        .printMessage(
            (direct ? "" : "Temporal is not available. ")
                + "This restore comes straight from an archive, and is not a durable run: if it is interrupted, repeat the command");
    if (isLocal
        && (overwrite || !cliContext.localGroup().connection().operatorCredentials().exist()))
      return restoreToFile(
          which,
          Path.of(hostPath.path()),
          cliContext.localGroup().selectArchiveAndCredentials(volume, archive.name()));
    RestoreWorkflow.Result result;
    try (FileProgressPrinter progress = new FileProgressPrinter(cliContext)) {
      result =
          new WorkflowlessRestore(cliContext.client().connection())
              .run(
                  input(which, to),
                  report ->
                      progress.onProgress("restoring", report.bytesDone(), report.bytesTotal()));
    }
    cliContext
        .output()
        .printObject(new CompletedRun<>("", "", result), () -> ResultFormatter.text(result));
    return 0;
  }

  /** Prints the effect of a dry run, or else asks for confirmation. */
  private void preview(RestorePreview effect, String to) throws BackstayException, IOException {
    if (dryRun.isSet()) {
      print(effect, RestoreEffectFormatter::format);
      return;
    }
    PreconditionErrors.requireNone(effect.obstacles());
    cliContext.output().printMessage(RestoreEffectFormatter.format(effect));
    new ConfirmationPrompt(cliContext).confirmDestruction(volume, "the data in " + to);
  }

  private int restoreToThisHost(PointSelector which)
      throws BackstayException, IOException, InterruptedException {
    if (detach.isSet())
      throw new IllegalArgumentException(
          "--detach requires a target on a host of the group: HOST:/path");
    return restoreToFile(which, Path.of(destination.to), archive.name());
  }

  /** This process writes the file itself. */
  private int restoreToFile(PointSelector which, Path file, String from)
      throws BackstayException, IOException, InterruptedException {
    ClientSideRestore restore =
        new ClientSideRestore(
            cliContext,
            cliContext.client().points().resolve(volume, which, from),
            cliContext.requireRunningGroup().host(),
            file);
    if (dryRun.isSet() || (overwrite && !yes.isSet())) preview(restore.preview(), file.toString());
    if (!dryRun.isSet())
      restore.run(
          overwrite
              ? ImageFileWriter.OverwritePolicy.REPLACE
              : ImageFileWriter.OverwritePolicy.REFUSE,
          RateParser.parse(rateLimit.rateText()));
    return 0;
  }

  private RestoreWorkflow.Input input(PointSelector which, String to) {
    return new RestoreWorkflow.Input(
        volume,
        which.gid(),
        which.at(),
        which.label(),
        which.maxGap(),
        to,
        overwrite,
        rateLimit.rateText(),
        archive.name(),
        null);
  }

  private int restoreInPlace(PointSelector which)
      throws BackstayException, IOException, InterruptedException {
    if (overwrite || rateLimit.rateText() != null)
      throw new IllegalArgumentException("--overwrite and --rate-limit require --to");
    RestoreSourceWorkflow.Input input = inPlaceInput(which, archive.name());
    Optional<LocalAttachment> attachment = cliContext.attachments().find(volume);
    Optional<Path> mounted =
        attachment.isPresent() ? attachment.get().managedMountPoint() : Optional.empty();
    if (dryRun.isSet() || !yes.isSet()) {
      InPlaceRestorePreview effect =
          cliContext.client().points().previewRestore(input, mounted.map(Path::toString));
      if (dryRun.isSet()) {
        print(effect, RestoreEffectFormatter::format);
        return 0;
      }
      PreconditionErrors.requireNone(effect.obstacles());
      cliContext.output().printMessage(RestoreEffectFormatter.format(effect));
      new ConfirmationPrompt(cliContext)
          .confirmDestruction(volume, "the current data of " + volume);
      // The operator has agreed to continue without the primary archive, so the run need not wait
      // for it.
      if (effect.unreachable().isPresent()) input = inPlaceInput(which, effect.archive());
    }
    return mounted.isPresent()
        ? runUnmounted(input, attachment.get())
        : run(input, detach.waitMode());
  }

  /** The storage server mounts the restored volume by itself, even if this command has exited. */
  private int runUnmounted(RestoreSourceWorkflow.Input input, LocalAttachment attachment)
      throws BackstayException, IOException, InterruptedException {
    UnmountHangCheck.requireVolumeResponsive(cliContext, volume);
    attachment.unmountAndRequireUnused();
    int exit;
    try {
      exit = run(input, detach.waitMode());
    } catch (BackstayException e) {
      attachment.remount(); // Unless data was overwritten, the old device still exists.
      throw e;
    }
    if (!detach.isSet()) attachment.remount();
    return exit;
  }

  private RestoreSourceWorkflow.Input inPlaceInput(PointSelector which, String from) {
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

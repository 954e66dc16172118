package io.backstay.vm;

import io.backstay.model.BackstayException;
import io.backstay.model.CaptureStatus;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VmInfo;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.model.VmVolumes;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.DeviceInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.VmCommand;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Turns an order into a job, and refuses it if the VM could not run here. Changes nothing. */
final class VmRestorePlanner {
  private static final DateTimeFormatter FILE_TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd-HHmmss").withZone(ZoneOffset.UTC);

  /** The kernel allows 107 bytes, and Java a few less. */
  private static final int SOCKET_BYTES_MAX = 105;

  private static final Duration CONFIRMATION_MAX = Duration.ofSeconds(8);

  /**
   * Timeout for asking other hosts whether the VM runs there, if the restore may proceed without
   * their answers.
   */
  private static final Duration OBJECTION_MAX = Duration.ofSeconds(3);

  private static final Duration MEASURING_MAX = Duration.ofSeconds(2);

  /** A restore leaves 1/20 of the free space for the host's other guests. */
  private static final int RESERVE_PART = 20;

  private final VmRestoreService.RestoreContext context;
  private final VmRestoreRequest request;
  private final SignedContent access;
  private final String id;

  /**
   * @param id identifies the restore in file names
   */
  VmRestorePlanner(
      VmRestoreService.RestoreContext context,
      VmRestoreRequest request,
      SignedContent access,
      String id) {
    this.context = context;
    this.request = request;
    this.access = access;
    this.id = id;
  }

  record PlannedRestore(VmRestoreJob job, VmConfigBundle bundle) {}

  PlannedRestore plan() throws BackstayException, IOException, InterruptedException {
    CatalogView view = context.self().servers().fetchCatalog();
    VmVolumes volumes = volumes(view);
    context
        .self()
        .grants()
        .verifyVmAccess(access)
        .requireAllowed(context.self().name(), request.volume(), volumes.storageServer());
    requireLibvirt();
    requireKnownDisks(volumes);
    List<String> warnings = new ArrayList<>();
    if (isOriginal()) warnings.addAll(requireStoppedOnOtherHosts(view, volumes));
    if (isOriginal()) requireLastWrites(volumes);
    VmPointResolver.VmPoint vmPoint =
        new VmPointResolver(context.self().servers(), context.env(), volumes, request, access)
            .newestComplete(view);
    Optional<VmDefinition> original = context.libvirt().findPersistentDefinition(volumes.vmUuid());
    Optional<VmDefinition> present = original.filter(_ -> isOriginal());

    warnings.addAll(vmPoint.warnings());
    List<String> resources = new ArrayList<>();
    VmRestoreJob job = job(volumes, vmPoint, original, resources, warnings);
    requireNoConflict(context.libvirt(), job, vmPoint.bundle());
    requireDevices(job);
    requireUnrelated(job, vmPoint.bundle());
    if (!job.isRehearsal()) requireSpace(job, warnings);
    VmHostRequirements needs =
        new VmHostRequirements(job.definition(vmPoint.bundle(), present, warnings::add));
    requireAvailable(needs);
    resources.addAll(needs.resources(path -> isOurs(job, vmPoint.bundle(), path)));
    // Host resources that the VM already uses here need no approval, because a local administrator
    // assigned them. For a copy of the VM, this applies only to resources that both can share.
    if (original.isPresent())
      new VmHostRequirements(original.get())
          .resources(_ -> false).stream()
              .filter(resource -> isOriginal() || VmHostRequirements.isShareable(resource))
              .forEach(resources::remove);
    warnAboutDisks(job, vmPoint.bundle(), warnings);
    return new PlannedRestore(job, vmPoint.bundle());
  }

  private boolean isOriginal() {
    return request.purpose() == VmRestoreRequest.Purpose.ORIGINAL;
  }

  private VmVolumes volumes(CatalogView view) throws BackstayException {
    VmVolumes volumes =
        VmVolumes.groupByPrefix(view.volumes().values()).get(request.sourceVolumePrefix());
    if (volumes != null && volumes.definition().volume().equals(request.volume())) return volumes;
    throw ErrorCode.UNKNOWN_VOLUME
        .exception(request.volume() + " is not the definition of a VM")
        .next("see: backstay vm list");
  }

  private void requireLibvirt() throws BackstayException, IOException {
    if (context.libvirt().isResponding()) return;
    throw ErrorCode.WRONG_STATE
        .exception("libvirt does not respond on the host of " + request.storage())
        .next("start it there ('systemctl start libvirtd'), or choose another host with --host");
  }

  /** A planned move must not lose what a continuous VM wrote while it was shutting down. */
  private void requireLastWrites(VmVolumes volumes)
      throws BackstayException, IOException, InterruptedException {
    boolean isPlannedMove =
        request.at().isEmpty()
            && request.lost().isEmpty()
            && !request.storage().equals(volumes.storageServer());
    if (!isPlannedMove || volumes.definition().captureInterval().isEmpty()) return;
    CaptureStatus status =
        context
            .self()
            .servers()
            .query(
                volumes.storageServer(),
                new VmCommand.ListCaptures(Optional.of(volumes.prefix())),
                Reply.Captures.class)
            .vms()
            .get(volumes.prefix());
    if (status != null && status.state() == CaptureStatus.State.INACTIVE) return;
    throw ErrorCode.WRONG_STATE
        .exception("the VM's last writes are not backed up yet")
        .attempted("move %s to the host of %s".formatted(volumes.prefix(), request.storage()))
        .found(
            Optional.ofNullable(status)
                .flatMap(CaptureStatus::reason)
                .orElse("it was running a moment ago"))
        .next(
            "wait until 'backstay vm list' shows it as inactive, or accept an earlier moment with --at");
  }

  private void requireKnownDisks(VmVolumes volumes) throws BackstayException {
    if (volumes.disks().keySet().containsAll(request.without())) return;
    throw ErrorCode.BAD_INPUT
        .exception("--without names a disk that is not backed up")
        .found("the disks are " + String.join(", ", volumes.disks().keySet()));
  }

  void requireStoppedOnOtherHosts() throws BackstayException, IOException, InterruptedException {
    CatalogView view = context.self().servers().fetchCatalog();
    requireStoppedOnOtherHosts(view, volumes(view));
  }

  /**
   * Two running VMs with one identity would disturb the network, and could damage shared data. All
   * hosts are asked, because the VM may have migrated since its last backup.
   *
   * @return a warning for each other host on which the VM is still defined
   */
  private List<String> requireStoppedOnOtherHosts(CatalogView view, VmVolumes volumes)
      throws BackstayException, InterruptedException {
    String home = view.hostOfServer(volumes.storageServer());
    String here = view.hostOfServer(request.storage());
    boolean needsConfirmation =
        !home.equals(here)
            && request
                .lost()
                .filter(
                    lost -> lost.equals(home) || view.findServer(volumes.storageServer()).isEmpty())
                .isEmpty();
    List<String> others =
        view.servers(Role.STORAGE).stream()
            .filter(server -> !server.host().equals(here))
            .map(ServerRecord::name)
            .toList();
    Map<String, Reply.Vms> replies =
        context
            .self()
            .servers()
            .queryAllSkippingFailures(
                others,
                new VmCommand.ListVms(true),
                Reply.Vms.class,
                context.env(),
                needsConfirmation ? CONFIRMATION_MAX : OBJECTION_MAX);
    String attempted = "restore %s with its own identity".formatted(volumes.prefix());
    Set<String> warnings = new TreeSet<>();
    for (Map.Entry<String, Reply.Vms> entry : replies.entrySet()) {
      Optional<VmInfo> sameUuidVm = entry.getValue().find(volumes.vmUuid());
      if (sameUuidVm.isEmpty()) continue;
      String there = view.hostOfServer(entry.getKey());
      if (sameUuidVm.get().running())
        throw ErrorCode.IN_USE
            .exception("the virtual machine is still running on " + there)
            .attempted(attempted)
            .next("shut it down there, or make a copy with --as NAME");
      warnings.add(
          "the VM is still defined on %s, and must not start there. Run on that host: virsh undefine %s --keep-nvram"
              .formatted(there, sameUuidVm.get().name()));
    }
    Optional<Reply.Vms> own = Optional.ofNullable(replies.get(volumes.storageServer()));
    if (!needsConfirmation || own.filter(all -> all.error().isEmpty()).isPresent())
      return List.copyOf(warnings);
    throw ErrorCode.IN_USE
        .exception("the virtual machine may still be running on " + home)
        .attempted(attempted)
        .found(own.flatMap(Reply.Vms::error).orElse(volumes.storageServer() + " does not respond"))
        .next(
            "if that host is switched off or destroyed, add --lost %s; or make a copy with --as NAME"
                .formatted(home));
  }

  /** The job's preview contains the two lists, which the caller fills. */
  private VmRestoreJob job(
      VmVolumes volumes,
      VmPointResolver.VmPoint vmPoint,
      Optional<VmDefinition> original,
      List<String> resources,
      List<String> warnings)
      throws BackstayException, IOException {
    Instant now = context.env().now();
    String name =
        switch (request.purpose()) {
          case ORIGINAL -> original.orElse(vmPoint.bundle().definition()).toVm().name();
          case COPY -> request.name().orElseThrow();
          case REHEARSAL -> RehearsalBootMonitor.NAME + volumes.prefix();
        };
    String stem =
        switch (request.purpose()) {
          case ORIGINAL -> volumes.prefix() + "-" + FILE_TIME.format(now);
          case COPY -> name;
          case REHEARSAL -> VmRestorePaths.hiddenPrefix(id);
        };
    VmRestorePaths files = new VmRestorePaths(directory(original).toString(), stem, id);
    List<VmRestorePreview.Disk> disks = new ArrayList<>();
    Map<String, Long> sizes = new TreeMap<>();
    Map<String, VmDefinition.DiskFormat> kinds = new TreeMap<>();
    VirtualMachine then = vmPoint.bundle().definition().toVm();
    for (VmRestorePreview.Disk disk : vmPoint.disks()) {
      String target = disk.target();
      Optional<String> device = Optional.ofNullable(request.devices().get(target));
      kinds.put(
          target,
          device.isPresent() ? VmDefinition.DiskFormat.BLOCK_DEVICE : fileKind(then.disk(target)));
      if (request.start()) requireShortPath(files.socket(target));
      disks.add(
          new VmRestorePreview.Disk(
              target,
              disk.volume(),
              disk.sizeBytes(),
              disk.copies(),
              device.orElse(files.disk(target, kinds.get(target)).toString()),
              device.orElse(files.staging(target).toString())));
      // A volume cannot shrink, so the disk could otherwise not be backed up again.
      long volumeBytes = isOriginal() ? volumes.disks().get(target).sizeBytes() : 0;
      sizes.put(target, Math.max(disk.sizeBytes(), volumeBytes));
    }
    String uuid =
        isOriginal()
            ? volumes.vmUuid()
            : new UUID(context.env().random().nextLong(), context.env().random().nextLong())
                .toString();
    Optional<String> former =
        original.filter(_ -> isOriginal()).map(_ -> files.formerDefinition().toString());
    var preview =
        new VmRestorePreview(name, uuid, vmPoint.time(), disks, former, resources, warnings);
    return new VmRestoreJob(
        request,
        access,
        preview,
        files,
        sizes,
        kinds,
        VmRestoreJob.Phase.PREPARED,
        now,
        Optional.empty(),
        Optional.empty());
  }

  private VmDefinition.DiskFormat fileKind(Optional<VirtualMachine.Disk> original) {
    String format =
        request.format().or(() -> original.map(VirtualMachine.Disk::format)).orElse("raw");
    return request.start() || format.equals("qcow2")
        ? VmDefinition.DiskFormat.QCOW2
        : VmDefinition.DiskFormat.RAW;
  }

  /** A restore never overwrites data, and never takes a disk from another VM. */
  private void requireDevices(VmRestoreJob job)
      throws BackstayException, IOException, InterruptedException {
    Set<String> identities = new HashSet<>();
    for (Map.Entry<String, String> device : request.devices().entrySet()) {
      Long bytes = job.sizes().get(device.getKey());
      DeviceInfo info = context.devices().examine(device.getValue());
      Optional<String> problem;
      if (bytes == null)
        problem = Optional.of("the restored disks are " + String.join(", ", job.sizes().keySet()));
      else if (info.kind() != DeviceInfo.Kind.BLOCK_DEVICE)
        problem = Optional.of("it is not a block device");
      else if (info.sizeBytes() < bytes)
        problem =
            Optional.of("it has %d bytes, and the disk has %d".formatted(info.sizeBytes(), bytes));
      else if (!info.empty()) problem = Optional.of("it contains data");
      else if (!identities.add(info.identity())) problem = Optional.of("it is named twice");
      else problem = context.devices().findConfiguredUse(device.getValue());
      if (problem.isPresent())
        throw ErrorCode.UNUSABLE_PATH
            .exception("%s cannot be restored to %s".formatted(device.getKey(), device.getValue()))
            .found(problem.get())
            .next(
                "use --device with an unused block device whose first and last MiB are zero, such as a new thin volume");
    }
  }

  /** By default, the new disks go next to the VM's present ones. */
  private Path directory(Optional<VmDefinition> original) throws BackstayException, IOException {
    Path directory =
        request.directory().map(Path::of).orElse(BackupScratchFiles.IMAGES).normalize();
    if (request.directory().isEmpty() && original.isPresent()) {
      Optional<String> first =
          original.get().toVm().disks().stream()
              .flatMap(disk -> context.libvirt().diskPathIfKnown(disk).stream())
              .findFirst();
      try {
        directory = BackupScratchFiles.directory(first, BackupScratchFiles.IMAGES);
      } catch (CannotFreezeException e) {
        // The check below explains it.
      }
    }
    VmRestorePaths.requireUsable(context.libvirt(), directory, "--to");
    return directory;
  }

  private static void requireShortPath(Path socket) throws BackstayException {
    int excess = socket.toString().getBytes(StandardCharsets.UTF_8).length - SOCKET_BYTES_MAX;
    if (excess <= 0) return;
    throw ErrorCode.UNUSABLE_PATH
        .exception("the directory's path is too long for a socket")
        .found(socket.toString())
        .next("use --to with a path that is %d characters shorter".formatted(excess));
  }

  /** Checked again before the VM is defined, because copying its data may take hours. */
  static void requireNoConflict(Libvirt libvirt, VmRestoreJob job, VmConfigBundle bundle)
      throws BackstayException, IOException {
    String name = job.preview().vm();
    for (VmDefinition other : libvirt.listDefinitions()) {
      VirtualMachine vm = other.toVm();
      if (vm.uuid().equals(job.uuid())) requireStopped(libvirt, vm, job);
      else if (vm.name().equals(name))
        throw ErrorCode.ALREADY_EXISTS
            .exception("a virtual machine with that name already exists")
            .attempted("restore a VM as " + name)
            .found("its UUID is " + vm.uuid())
            .next("choose another name with --as");
    }
    for (Path file : job.visibleFiles(bundle))
      if (Files.exists(file, LinkOption.NOFOLLOW_LINKS))
        throw ErrorCode.NOT_EMPTY
            .exception("a file with the name of a new disk already exists")
            .attempted("restore a VM as " + name)
            .found(file.toString())
            .next("delete that file, or choose another name with --as or directory with --to");
  }

  /**
   * A running VM writes to its disks, and a VM with saved memory would resume in a state that does
   * not match the restored disks.
   */
  private static void requireStopped(Libvirt libvirt, VirtualMachine vm, VmRestoreJob job)
      throws BackstayException, IOException {
    ErrorInfo error =
        ErrorInfo.of(ErrorCode.IN_USE, "the virtual machine must be shut down")
            .attempted("restore %s in place".formatted(vm.name()));
    if (vm.isRunning())
      throw new BackstayException(
          error.found("it is running").next("shut down the VM first: virsh shutdown " + vm.name()));
    if (libvirt.hasSavedMemory(vm.uuid()))
      throw new BackstayException(
          error
              .found(
                  "libvirt has a saved memory state for the VM, which would not match the restored disks")
              .next(
                  "start the VM and shut it down, or discard the saved state: virsh managedsave-remove "
                      + vm.name()));
    if (job.preview().former().isEmpty())
      throw ErrorCode.ALREADY_EXISTS
          .exception("the virtual machine was defined during the restore")
          .next("to replace its disks, repeat the command with --in-place");
  }

  /**
   * Refuses a backed-up definition that already names one of the files that the restore creates.
   * Those files need no approval, so a forged definition could declare its CD image to be a qcow2
   * file, with any file of the host as the backing file.
   */
  private static void requireUnrelated(VmRestoreJob job, VmConfigBundle bundle)
      throws BackstayException, IOException {
    if (!new VmHostRequirements(bundle.definition())
        .anyPathMatches(path -> isOurs(job, bundle, path))) return;
    throw ErrorCode.BAD_INPUT
        .exception("the backed-up definition already uses the names of the new files")
        .next("choose another name with --as, or another directory with --to");
  }

  /**
   * Refuses a restore whose data does not fit, because QEMU pauses guests when their file system is
   * full. The new disks are sparse, so only their allocated data is counted.
   */
  private void requireSpace(VmRestoreJob job, List<String> warnings)
      throws BackstayException, IOException, InterruptedException {
    String directory = job.files().directory();
    long free = Files.getFileStore(Path.of(directory)).getUsableSpace();
    long freeBytes = free - free / RESERVE_PART;
    Map<VmRestorePreview.Disk, Long> bytes = new HashMap<>();
    for (VmRestorePreview.Disk disk : job.preview().disks())
      if (job.diskFormat(disk) != VmDefinition.DiskFormat.BLOCK_DEVICE)
        bytes.put(disk, disk.sizeBytes());
    if (peakBytes(job, bytes) <= freeBytes) return;
    long deadline = context.env().nanoTime() + MEASURING_MAX.toNanos();
    for (Map.Entry<VmRestorePreview.Disk, Long> disk : bytes.entrySet())
      disk.setValue(
          new RemotePointDisk(context.self().servers(), access, disk.getKey(), "", context.env())
              .countAllocatedBytes(deadline));
    long data = peakBytes(job, bytes);
    if (data > freeBytes)
      throw ErrorCode.TOO_SMALL
          .exception("%s has too little free space".formatted(directory))
          .found(
              "%d MiB are free, and the restore needs at least %d MiB"
                  .formatted(free >> 20, data >> 20))
          .next(
              "free some space, choose another directory with --to, leave out a disk with --without, or avoid a conversion with --format raw");
    if (context.env().nanoTime() - deadline > 0)
      warnings.add(
          "the disks are larger than the %d MiB that are free in %s, and it is unknown whether their data fits"
              .formatted(free >> 20, directory));
  }

  /** A disk exists twice while it is converted, and they are converted one at a time. */
  private static long peakBytes(VmRestoreJob job, Map<VmRestorePreview.Disk, Long> bytes) {
    return bytes.values().stream().mapToLong(Long::longValue).sum()
        + bytes.keySet().stream()
            .filter(job::needsConversion)
            .mapToLong(bytes::get)
            .max()
            .orElse(0);
  }

  private void requireAvailable(VmHostRequirements needs) throws BackstayException, IOException {
    List<String> missing = new ArrayList<>(needs.findMissing(context.libvirt()));
    if (request.purpose() == VmRestoreRequest.Purpose.REHEARSAL
        && needs.memoryBytes() > availableMemoryBytes())
      missing.add("%d MiB of free memory".formatted(needs.memoryBytes() >> 20));
    if (missing.isEmpty()) return;
    throw ErrorCode.UNSUPPORTED
        .exception("the host lacks something that the virtual machine needs")
        .attempted(
            "restore %s on the host of %s"
                .formatted(request.sourceVolumePrefix(), request.storage()))
        .found("missing: " + String.join("; ", missing))
        .next("provide it on that host, or choose another host with --host. Nothing was copied");
  }

  /** A rehearsal must not push the host's real guests out of memory. */
  private static long availableMemoryBytes() throws IOException {
    Matcher available =
        Pattern.compile("MemAvailable:\\s*(\\d+)")
            .matcher(Files.readString(Path.of("/proc/meminfo")));
    return available.find() ? Long.parseLong(available.group(1)) << 10 : Long.MAX_VALUE;
  }

  private static boolean isOurs(VmRestoreJob job, VmConfigBundle bundle, String path) {
    return job.request().devices().containsValue(path)
        || Stream.concat(
                job.visibleFiles(bundle).stream(),
                job.preview().disks().stream().map(disk -> job.files().socket(disk.target())))
            .anyMatch(file -> file.toString().equals(path));
  }

  private void warnAboutDisks(VmRestoreJob job, VmConfigBundle bundle, List<String> warnings)
      throws IOException {
    boolean isInPlace = job.preview().former().isPresent();
    for (VirtualMachine.Disk disk : bundle.definition().toVm().disks()) {
      String target = disk.target();
      if (!job.sizes().containsKey(target))
        warnings.add(
            "%s is not %s, so it is %s"
                .formatted(
                    target,
                    request.without().contains(target) ? "restored" : "backed up",
                    isInPlace ? "left unchanged" : "omitted from the restored VM"));
      else if (disk.isEncrypted())
        warnings.add("%s was encrypted, but the restored disk is not".formatted(target));
      if (job.sizes().containsKey(target)
          && !job.isRehearsal()
          && !request.devices().containsKey(target)
          && disk.source().filter(path -> path.startsWith("/dev/")).isPresent())
        warnings.add(
            "%s was a block device, but is restored to a file; to choose a device, use --device %1$s=PATH"
                .formatted(target));
    }
    for (VmRestorePreview.Disk disk : job.preview().disks())
      if (job.sizes().get(disk.target()) > disk.sizeBytes())
        warnings.add(
            "%s was enlarged after that moment, and keeps its larger size"
                .formatted(disk.target()));
    Path tpm = context.libvirt().stateDirectories().tpm().resolve(job.uuid());
    if (isInPlace && !bundle.filesUnder(VmConfigBundle.TPM).isEmpty() && Files.exists(tpm))
      warnings.add(
          "the TPM's state is replaced too. To switch back, rename %s to %s"
              .formatted(VmRestoreTask.formerTpmDirectory(tpm, job), tpm));
  }
}

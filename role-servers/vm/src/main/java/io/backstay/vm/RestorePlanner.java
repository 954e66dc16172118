package io.backstay.vm;

import io.backstay.model.MachineFacts;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.DeviceFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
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

/**
 * Turns an order into a job, and refuses it if the VM could not run here (rules V12 and V13).
 * Changes nothing.
 *
 * @param id identifies the restore in file names
 */
record RestorePlanner(Restores.Ground ground, MachineOrder order, Signed access, String id) {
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

  record Planned(RestoreJob job, Bundle bundle) {}

  Planned plan() throws RefusedException, IOException, InterruptedException {
    CatalogView view = ground.self().servers().catalog();
    MachineVolumes volumes = volumes(view);
    ground
        .self()
        .grants()
        .checkAccess(access)
        .require(ground.self().name(), order.volume(), volumes.storage());
    requireLibvirt();
    requireKnownDisks(volumes);
    List<String> warnings = new ArrayList<>();
    if (isOriginal()) warnings.addAll(requireOffElsewhere(view, volumes));
    Moments.Moment moment =
        new Moments(ground.self().servers(), ground.time(), volumes, order, access)
            .newestComplete(view);
    Optional<Definition> original = ground.libvirt().stored(volumes.uuid());
    Optional<Definition> present = original.filter(_ -> isOriginal());

    warnings.addAll(moment.warnings());
    List<String> resources = new ArrayList<>();
    RestoreJob job = job(volumes, moment, original, resources, warnings);
    requireFree(ground.libvirt(), job, moment.bundle());
    requireDevices(job);
    requireUnrelated(job, moment.bundle());
    if (!job.isRehearsal()) requireRoom(job, warnings);
    HostNeeds needs = new HostNeeds(job.definition(moment.bundle(), present, warnings::add));
    requireAvailable(needs);
    resources.addAll(needs.resources(path -> isOurs(job, moment.bundle(), path)));
    // Host resources that the VM already uses here need no approval, because a local administrator
    // assigned them. For a copy of the VM, this applies only to resources that both can share.
    if (original.isPresent())
      new HostNeeds(original.get())
          .resources(_ -> false).stream()
              .filter(resource -> isOriginal() || HostNeeds.isShareable(resource))
              .forEach(resources::remove);
    warnAboutDisks(job, moment.bundle(), warnings);
    return new Planned(job, moment.bundle());
  }

  private boolean isOriginal() {
    return order.purpose() == MachineOrder.Purpose.ORIGINAL;
  }

  private MachineVolumes volumes(CatalogView view) throws RefusedException {
    MachineVolumes volumes = MachineVolumes.in(view.volumes().values()).get(order.prefix());
    if (volumes != null && volumes.definition().volume().equals(order.volume())) return volumes;
    throw new RefusedException(
        Refusal.of(RefusalCode.UNKNOWN_VOLUME, order.volume() + " is not the definition of a VM")
            .next("see: backstay vm list"));
  }

  private void requireLibvirt() throws RefusedException, IOException {
    if (ground.libvirt().answers()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "libvirt does not respond on the host of " + order.storage())
            .next(
                "start it there ('systemctl start libvirtd'), or choose another host with --host"));
  }

  private void requireKnownDisks(MachineVolumes volumes) throws RefusedException {
    if (volumes.disks().keySet().containsAll(order.without())) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "--without names a disk that is not backed up")
            .found("the disks are " + String.join(", ", volumes.disks().keySet())));
  }

  void requireOffElsewhere() throws RefusedException, IOException, InterruptedException {
    CatalogView view = ground.self().servers().catalog();
    requireOffElsewhere(view, volumes(view));
  }

  /**
   * Two running VMs with one identity would disturb the network, and could damage shared data. All
   * hosts are asked, because the VM may have migrated since its last backup.
   *
   * @return a warning for each other host on which the VM is still defined
   */
  private List<String> requireOffElsewhere(CatalogView view, MachineVolumes volumes)
      throws RefusedException, InterruptedException {
    String home = view.hostOf(volumes.storage());
    String here = view.hostOf(order.storage());
    boolean needsConfirmation =
        !home.equals(here)
            && order
                .lost()
                .filter(lost -> lost.equals(home) || view.server(volumes.storage()).isEmpty())
                .isEmpty();
    List<String> others =
        view.servers(Role.STORAGE).stream()
            .filter(server -> !server.node().equals(here))
            .map(ServerRecord::name)
            .toList();
    Map<String, Reply.Machines> heard =
        ground
            .self()
            .servers()
            .askAll(
                others,
                new MachineCommand.ListMachines(true),
                Reply.Machines.class,
                ground.time(),
                needsConfirmation ? CONFIRMATION_MAX : OBJECTION_MAX);
    String attempted = "restore %s with its own identity".formatted(volumes.prefix());
    Set<String> warnings = new TreeSet<>();
    for (Map.Entry<String, Reply.Machines> one : heard.entrySet()) {
      Optional<MachineFacts> twin = one.getValue().find(volumes.uuid());
      if (twin.isEmpty()) continue;
      String there = view.hostOf(one.getKey());
      if (twin.get().running())
        throw new RefusedException(
            Refusal.of(RefusalCode.IN_USE, "the virtual machine is still running on " + there)
                .attempted(attempted)
                .next("shut it down there, or make a copy with --as NAME"));
      warnings.add(
          "the VM is still defined on %s, and must not start there. Run on that host: virsh undefine %s --keep-nvram"
              .formatted(there, twin.get().name()));
    }
    Optional<Reply.Machines> own = Optional.ofNullable(heard.get(volumes.storage()));
    if (!needsConfirmation || own.filter(all -> all.trouble().isEmpty()).isPresent())
      return List.copyOf(warnings);
    throw new RefusedException(
        Refusal.of(RefusalCode.IN_USE, "the virtual machine may still be running on " + home)
            .attempted(attempted)
            .found(
                own.flatMap(Reply.Machines::trouble)
                    .orElse(volumes.storage() + " does not respond"))
            .next(
                "if that host is switched off or destroyed, add --lost %s; or make a copy with --as NAME"
                    .formatted(home)));
  }

  /** The job's preview contains the two lists, which the caller fills. */
  private RestoreJob job(
      MachineVolumes volumes,
      Moments.Moment moment,
      Optional<Definition> original,
      List<String> resources,
      List<String> warnings)
      throws RefusedException, IOException {
    Instant now = ground.time().now();
    String name =
        switch (order.purpose()) {
          case ORIGINAL -> original.orElse(moment.bundle().definition()).machine().name();
          case COPY -> order.name().orElseThrow();
          case REHEARSAL -> Rehearsing.NAME + volumes.prefix();
        };
    String stem =
        switch (order.purpose()) {
          case ORIGINAL -> volumes.prefix() + "-" + FILE_TIME.format(now);
          case COPY -> name;
          case REHEARSAL -> NewFiles.hidden(id);
        };
    NewFiles files = new NewFiles(directory(original).toString(), stem, id);
    List<MachinePreview.Disk> disks = new ArrayList<>();
    Map<String, Long> sizes = new TreeMap<>();
    Map<String, Definition.Kind> kinds = new TreeMap<>();
    VirtualMachine then = moment.bundle().definition().machine();
    for (MachinePreview.Disk disk : moment.disks()) {
      String target = disk.target();
      Optional<String> device = Optional.ofNullable(order.devices().get(target));
      kinds.put(
          target, device.isPresent() ? Definition.Kind.BLOCK_DEVICE : fileKind(then.disk(target)));
      if (order.start()) requireShort(files.socket(target));
      disks.add(
          new MachinePreview.Disk(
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
            ? volumes.uuid()
            : new UUID(ground.time().random().nextLong(), ground.time().random().nextLong())
                .toString();
    Optional<String> former =
        original.filter(_ -> isOriginal()).map(_ -> files.former().toString());
    var preview = new MachinePreview(name, uuid, moment.time(), disks, former, resources, warnings);
    return new RestoreJob(
        order,
        access,
        preview,
        files,
        sizes,
        kinds,
        RestoreJob.Phase.PREPARED,
        now,
        Optional.empty(),
        Optional.empty());
  }

  private Definition.Kind fileKind(Optional<VirtualMachine.Disk> original) {
    String format =
        order.format().or(() -> original.map(VirtualMachine.Disk::format)).orElse("raw");
    return order.start() || format.equals("qcow2") ? Definition.Kind.QCOW2 : Definition.Kind.RAW;
  }

  /** A restore never overwrites data, and never takes a disk from another VM. */
  private void requireDevices(RestoreJob job)
      throws RefusedException, IOException, InterruptedException {
    Set<String> identities = new HashSet<>();
    for (Map.Entry<String, String> device : order.devices().entrySet()) {
      Long bytes = job.sizes().get(device.getKey());
      DeviceFacts facts = ground.devices().examine(device.getValue());
      Optional<String> problem;
      if (bytes == null)
        problem = Optional.of("the restored disks are " + String.join(", ", job.sizes().keySet()));
      else if (facts.kind() != DeviceFacts.Kind.BLOCK_DEVICE)
        problem = Optional.of("it is not a block device");
      else if (facts.sizeBytes() < bytes)
        problem =
            Optional.of("it has %d bytes, and the disk has %d".formatted(facts.sizeBytes(), bytes));
      else if (!facts.empty()) problem = Optional.of("it contains data");
      else if (!identities.add(facts.identity())) problem = Optional.of("it is named twice");
      else problem = ground.devices().configuredUser(device.getValue());
      if (problem.isPresent())
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.UNUSABLE_PATH,
                    "%s cannot be restored to %s".formatted(device.getKey(), device.getValue()))
                .found(problem.get())
                .next(
                    "use --device with an unused block device whose first and last MiB are zero, such as a new thin volume"));
    }
  }

  /** By default, the new disks go next to the VM's present ones. */
  private Path directory(Optional<Definition> original) throws RefusedException, IOException {
    Path directory = order.directory().map(Path::of).orElse(Scratch.IMAGES).normalize();
    if (order.directory().isEmpty() && original.isPresent()) {
      Optional<String> first =
          original.get().machine().disks().stream()
              .flatMap(disk -> ground.libvirt().pathIfKnown(disk).stream())
              .findFirst();
      try {
        directory = Scratch.directory(first, Scratch.IMAGES);
      } catch (CannotFreezeException e) {
        // The check below explains it.
      }
    }
    NewFiles.requireUsable(ground.libvirt(), directory, "--to");
    return directory;
  }

  private static void requireShort(Path socket) throws RefusedException {
    int excess = socket.toString().getBytes(StandardCharsets.UTF_8).length - SOCKET_BYTES_MAX;
    if (excess <= 0) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.UNUSABLE_PATH, "the directory's path is too long for a socket")
            .found(socket.toString())
            .next("use --to with a path that is %d characters shorter".formatted(excess)));
  }

  /** Checked again before the VM is defined, because copying its data may take hours. */
  static void requireFree(Libvirt libvirt, RestoreJob job, Bundle bundle)
      throws RefusedException, IOException {
    String name = job.preview().vm();
    for (Definition other : libvirt.all()) {
      VirtualMachine machine = other.machine();
      if (machine.uuid().equals(job.uuid())) requireOff(libvirt, machine, job);
      else if (machine.name().equals(name))
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.ALREADY_EXISTS, "a virtual machine with that name already exists")
                .attempted("restore a VM as " + name)
                .found("its UUID is " + machine.uuid())
                .next("choose another name with --as"));
    }
    for (Path file : job.visible(bundle))
      if (Files.exists(file, LinkOption.NOFOLLOW_LINKS))
        throw new RefusedException(
            Refusal.of(RefusalCode.NOT_EMPTY, "a file with the name of a new disk already exists")
                .attempted("restore a VM as " + name)
                .found(file.toString())
                .next("delete that file, or choose another name with --as or directory with --to"));
  }

  /**
   * A running VM writes to its disks, and a VM with saved memory would resume in a state that does
   * not match the restored disks.
   */
  private static void requireOff(Libvirt libvirt, VirtualMachine machine, RestoreJob job)
      throws RefusedException, IOException {
    Refusal refusal =
        Refusal.of(RefusalCode.IN_USE, "the virtual machine must be shut down")
            .attempted("restore %s in place".formatted(machine.name()));
    if (machine.isRunning())
      throw new RefusedException(
          refusal
              .found("it is running")
              .next("shut down the VM first: virsh shutdown " + machine.name()));
    if (libvirt.hasSavedMemory(machine.uuid()))
      throw new RefusedException(
          refusal
              .found(
                  "libvirt has a saved memory state for the VM, which would not match the restored disks")
              .next(
                  "start the VM and shut it down, or discard the saved state: virsh managedsave-remove "
                      + machine.name()));
    if (job.preview().former().isEmpty())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.ALREADY_EXISTS, "the virtual machine was defined during the restore")
              .next("to replace its disks, repeat the command with --in-place"));
  }

  /**
   * Refuses a backed-up definition that already names one of the files that the restore creates.
   * Those files need no approval, so a forged definition could declare its CD image to be a qcow2
   * file, with any file of the host as the backing file.
   */
  private static void requireUnrelated(RestoreJob job, Bundle bundle)
      throws RefusedException, IOException {
    if (!new HostNeeds(bundle.definition()).mentions(path -> isOurs(job, bundle, path))) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT,
                "the backed-up definition already uses the names of the new files")
            .next("choose another name with --as, or another directory with --to"));
  }

  /**
   * Refuses a restore whose data does not fit, because QEMU pauses guests when their file system is
   * full. The new disks are sparse, so only their allocated data is counted.
   */
  private void requireRoom(RestoreJob job, List<String> warnings)
      throws RefusedException, IOException, InterruptedException {
    String directory = job.files().directory();
    long free = Files.getFileStore(Path.of(directory)).getUsableSpace();
    long room = free - free / RESERVE_PART;
    Map<MachinePreview.Disk, Long> bytes = new HashMap<>();
    for (MachinePreview.Disk disk : job.preview().disks())
      if (job.kind(disk) != Definition.Kind.BLOCK_DEVICE) bytes.put(disk, disk.sizeBytes());
    if (peakBytes(job, bytes) <= room) return;
    long deadline = ground.time().nanos() + MEASURING_MAX.toNanos();
    for (Map.Entry<MachinePreview.Disk, Long> disk : bytes.entrySet())
      disk.setValue(
          new BorrowedDisk(ground.self().servers(), access, disk.getKey(), "", ground.time())
              .dataBytes(deadline));
    long data = peakBytes(job, bytes);
    if (data > room)
      throw new RefusedException(
          Refusal.of(RefusalCode.TOO_SMALL, "%s has too little free space".formatted(directory))
              .found(
                  "%d MiB are free, and the restore needs at least %d MiB"
                      .formatted(free >> 20, data >> 20))
              .next(
                  "free some space, choose another directory with --to, leave out a disk with --without, or avoid a conversion with --format raw"));
    if (ground.time().nanos() - deadline > 0)
      warnings.add(
          "the disks are larger than the %d MiB that are free in %s, and it is unknown whether their data fits"
              .formatted(free >> 20, directory));
  }

  /** A disk exists twice while it is converted, and they are converted one at a time. */
  private static long peakBytes(RestoreJob job, Map<MachinePreview.Disk, Long> bytes) {
    return bytes.values().stream().mapToLong(Long::longValue).sum()
        + bytes.keySet().stream().filter(job::isConverted).mapToLong(bytes::get).max().orElse(0);
  }

  private void requireAvailable(HostNeeds needs) throws RefusedException, IOException {
    List<String> missing = new ArrayList<>(needs.missing(ground.libvirt()));
    if (order.purpose() == MachineOrder.Purpose.REHEARSAL
        && needs.memoryBytes() > availableMemoryBytes())
      missing.add("%d MiB of free memory".formatted(needs.memoryBytes() >> 20));
    if (missing.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.UNSUPPORTED, "the host lacks something that the virtual machine needs")
            .attempted("restore %s on the host of %s".formatted(order.prefix(), order.storage()))
            .found("missing: " + String.join("; ", missing))
            .next(
                "provide it on that host, or choose another host with --host. Nothing was copied"));
  }

  /** A rehearsal must not push the host's real guests out of memory. */
  private static long availableMemoryBytes() throws IOException {
    Matcher available =
        Pattern.compile("MemAvailable:\\s*(\\d+)")
            .matcher(Files.readString(Path.of("/proc/meminfo")));
    return available.find() ? Long.parseLong(available.group(1)) << 10 : Long.MAX_VALUE;
  }

  private static boolean isOurs(RestoreJob job, Bundle bundle, String path) {
    return job.order().devices().containsValue(path)
        || Stream.concat(
                job.visible(bundle).stream(),
                job.preview().disks().stream().map(disk -> job.files().socket(disk.target())))
            .anyMatch(file -> file.toString().equals(path));
  }

  private void warnAboutDisks(RestoreJob job, Bundle bundle, List<String> warnings)
      throws IOException {
    boolean isInPlace = job.preview().former().isPresent();
    for (VirtualMachine.Disk disk : bundle.definition().machine().disks()) {
      String target = disk.target();
      if (!job.sizes().containsKey(target))
        warnings.add(
            "%s is not %s, so it is %s"
                .formatted(
                    target,
                    order.without().contains(target) ? "restored" : "backed up",
                    isInPlace ? "left unchanged" : "omitted from the restored VM"));
      else if (disk.isEncrypted())
        warnings.add("%s was encrypted, but the restored disk is not".formatted(target));
      if (job.sizes().containsKey(target)
          && !job.isRehearsal()
          && !order.devices().containsKey(target)
          && disk.source().filter(path -> path.startsWith("/dev/")).isPresent())
        warnings.add(
            "%s was a block device, but is restored to a file; to choose a device, use --device %1$s=PATH"
                .formatted(target));
    }
    for (MachinePreview.Disk disk : job.preview().disks())
      if (job.sizes().get(disk.target()) > disk.sizeBytes())
        warnings.add(
            "%s was enlarged after that moment, and keeps its larger size"
                .formatted(disk.target()));
    Path tpm = ground.libvirt().home().tpm().resolve(job.uuid());
    if (isInPlace && !bundle.below(Bundle.TPM).isEmpty() && Files.exists(tpm))
      warnings.add(
          "the TPM's state is replaced too. To switch back, rename %s to %s"
              .formatted(Launch.formerTpm(tpm, job), tpm));
  }
}

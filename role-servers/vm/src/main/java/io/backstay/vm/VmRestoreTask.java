package io.backstay.vm;

import io.backstay.device.AtomicFiles;
import io.backstay.device.PathHandle;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.nbd.NbdListener;
import io.backstay.nbd.WriteCacheMode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.URLEncoder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes a restore from the phase DEFINING to its end, on its own thread. Every step can be repeated
 * after a crash.
 *
 * <p><b>Order.</b> The former definition is saved and all new files are durable before the VM is
 * defined, so a VM that has the new disks is complete. With {@code --start}, the disks are overlays
 * on {@link RemotePointDisk}s, which are served until neither the files nor libvirt refer to them.
 * If the guest needs data from the backup while this server is down, QEMU pauses the guest. This
 * server resumes the guest after restarting.
 */
final class VmRestoreTask {
  private static final Logger LOG = LoggerFactory.getLogger(VmRestoreTask.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration RETRY_AFTER = Duration.ofSeconds(5);
  private static final FileAttribute<Set<PosixFilePermission>> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  private record DiskExport(RemotePointDisk disk, NbdListener listener) {}

  private final VmRestoreService.RestoreContext context;
  private final Libvirt libvirt;
  private final VmRestoreService restores;
  private final Map<String, DiskExport> served = new ConcurrentHashMap<>();

  /** The targets of the disks whose data has arrived and is durable. */
  private final Set<String> verified = new HashSet<>();

  /** Whether the previous poll found the guest paused, and resumed it. */
  private boolean wasResumed;

  private volatile VmRestoreJob job;
  private volatile long bytesDone;
  private volatile Optional<String> error = Optional.empty();
  private volatile boolean isCancelled;
  private volatile boolean isStopped;

  VmRestoreTask(
      VmRestoreService.RestoreContext context, VmRestoreService restores, VmRestoreJob job) {
    this.context = context;
    this.libvirt = context.libvirt();
    this.restores = restores;
    this.job = job;
  }

  void start(Runnable onFinished) {
    context
        .env()
        .startVirtualThread(
            "restore " + job.preview().vm(),
            () -> {
              try {
                while (!isStopped && !attempt())
                  context.env().sleep(waitReason().isPresent() ? RETRY_AFTER : POLL_INTERVAL);
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              } finally {
                stopServing();
                onFinished.run();
              }
            });
  }

  /** Does what can be done now. Returns whether the job is over. */
  private boolean attempt() {
    try {
      if (job.request().start()) serve();
      if (job.phase() == VmRestoreJob.Phase.DEFINING) convert();
      if (job.phase() == VmRestoreJob.Phase.DEFINING) define();
      if (job.phase() == VmRestoreJob.Phase.STARTED) {
        if (job.isRehearsal()) rehearse();
        else stream();
      }
      error = Optional.empty();
    } catch (IOException | RuntimeException e) {
      Optional<String> now = Optional.of(String.valueOf(e.getMessage()));
      if (!now.equals(error)) LOG.warn("the restore of {} will be retried", job.preview().vm(), e);
      error = now;
    }
    return job.phase().isTerminal();
  }

  // ---- defining and starting

  /** Each raw image is deleted only after its conversion is durable. */
  private void convert() throws IOException {
    for (VmRestorePreview.Disk disk : job.preview().disks()) {
      Path raw = Path.of(disk.staging());
      if (!job.needsConversion(disk) || !Files.exists(raw)) continue;
      Path converted = convertedFile(disk);
      try {
        enlarge(raw, disk);
        Files.deleteIfExists(converted);
        Files.createFile(converted, OWNER_ONLY);
        libvirt.runProgram(
            "qemu-img",
            "convert",
            "-f",
            "raw",
            "-O",
            "qcow2",
            raw.toString(),
            converted.toString());
        sync(converted);
        sync(converted.getParent());
      } catch (IOException e) {
        if (isStopped) throw e;
        fail(
            ErrorInfo.of(
                    ErrorCode.OTHER, "%s could not be converted to qcow2".formatted(disk.target()))
                .attempted("restore " + job.preview().vm())
                .found(String.valueOf(e.getMessage()))
                .next(
                    "fix the cause and repeat the command, or add --format raw; the VM was not changed"));
        return;
      }
      Files.delete(raw);
      sync(raw.getParent());
    }
  }

  private static Path convertedFile(VmRestorePreview.Disk disk) {
    return Path.of(disk.staging() + ".qcow2");
  }

  private void define() throws IOException {
    Optional<VmDefinition> present = libvirt.findPersistentDefinition(job.uuid());
    boolean wasDefined = present.isPresent() && hasNewDisks(present.get());
    VmConfigBundle bundle = restores.bundle(job);
    VmDefinition definition = job.definition(bundle, present, _ -> {});
    try {
      if (!wasDefined) {
        if (present.isPresent() && isRunning())
          throw new IOException("somebody has started the VM");
        createFiles(bundle, present);
        if (job.isRehearsal()) libvirt.startTransient(definition);
        else libvirt.define(definition);
      }
      if (job.request().start() && !isRunning()) libvirt.start(job.uuid());
    } catch (IOException e) {
      // Without libvirt, it is unknown whether the call had an effect.
      if (!libvirt.isResponding()) throw e;
      // After a crash, the guest may have run already. Its data is then brought home in any case.
      if (!job.request().start() || !wasDefined && !(isRunning() && isDefined())) {
        rollBack(bundle, definition, e);
        return;
      }
    }
    if (job.request().purpose() == VmRestoreRequest.Purpose.ORIGINAL) include();
    if (job.request().start()) advance(VmRestoreJob.Phase.STARTED);
    else finish();
  }

  /** Autostart is restored last, because a VM must not boot before all its data has arrived. */
  private void finish() throws IOException {
    boolean isNewHere =
        job.request().purpose() == VmRestoreRequest.Purpose.ORIGINAL
            && job.preview().former().isEmpty();
    if (isNewHere
        && restores.bundle(job).files().containsKey(VmConfigBundle.AUTOSTART)
        && isDefined()) libvirt.enableAutostart(job.uuid());
    advance(VmRestoreJob.Phase.DONE);
  }

  private boolean isRunning() throws IOException {
    return libvirt.findVm(job.uuid()).filter(VirtualMachine::isRunning).isPresent();
  }

  private boolean isDefined() throws IOException {
    Optional<VmDefinition> present = libvirt.findPersistentDefinition(job.uuid());
    return present.isPresent() && hasNewDisks(present.get());
  }

  /** Also looks at backing files, because somebody may have taken a snapshot since. */
  private boolean hasNewDisks(VmDefinition definition) throws IOException {
    String first = job.preview().disks().getFirst().path();
    return VirtualMachine.elements(VirtualMachine.root(definition.xml()), "source").stream()
        .anyMatch(source ->
            source.getAttribute("file").equals(first) || source.getAttribute("dev").equals(first));
  }

  private void createFiles(VmConfigBundle bundle, Optional<VmDefinition> present)
      throws IOException {
    if (present.isPresent())
      AtomicFiles.replace(
          job.files().formerDefinition(), present.get().xml().getBytes(StandardCharsets.UTF_8));
    for (VmRestorePreview.Disk disk : job.preview().disks()) {
      if (job.request().start()) createOverlay(disk);
      else if (job.diskFormat(disk) != VmDefinition.DiskFormat.BLOCK_DEVICE) moveIntoPlace(disk);
    }
    for (Map.Entry<Path, byte[]> file : job.stateFiles(bundle).entrySet())
      AtomicFiles.replace(file.getKey(), file.getValue());
    sync(Path.of(job.files().directory()));
    if (!bundle.filesUnder(VmConfigBundle.TPM).isEmpty())
      replaceTpm(bundle.filesUnder(VmConfigBundle.TPM));
  }

  private void createOverlay(VmRestorePreview.Disk disk) throws IOException {
    Path file = Path.of(disk.path());
    Path socket = job.files().socket(disk.target());
    String below =
        "nbd+unix:///%s?socket=%s"
            .formatted(
                socket.getFileName(),
                URLEncoder.encode(socket.toString(), StandardCharsets.UTF_8).replace("+", "%20"));
    Files.deleteIfExists(file);
    Files.createFile(file, OWNER_ONLY);
    String size = job.sizes().get(disk.target()).toString();
    libvirt.runProgram(
        "qemu-img",
        "create",
        "-q",
        "-f",
        "qcow2",
        "-u",
        "-F",
        "raw",
        "-b",
        below,
        disk.path(),
        size);
    sync(file);
  }

  private void moveIntoPlace(VmRestorePreview.Disk disk) throws IOException {
    Path file = Path.of(disk.path());
    if (Files.exists(file)) return;
    if (!job.needsConversion(disk)) enlarge(Path.of(disk.staging()), disk);
    Files.move(job.needsConversion(disk) ? convertedFile(disk) : Path.of(disk.staging()), file);
  }

  private void enlarge(Path file, VmRestorePreview.Disk disk) throws IOException {
    if (!Files.exists(file)) throw new NoSuchFileException(file.toString());
    try (RandomAccessFile image = new RandomAccessFile(file.toFile(), "rw")) {
      image.setLength(job.sizes().get(disk.target()));
      image.getFD().sync();
    }
  }

  /** libvirt gives the files to swtpm's user when the VM starts. */
  private void replaceTpm(Map<String, byte[]> state) throws IOException {
    Path directory = tpm();
    if (Files.exists(directory) && !Files.exists(formerTpmDirectory(directory, job)))
      Files.move(directory, formerTpmDirectory(directory, job));
    deleteTree(directory);
    for (Map.Entry<String, byte[]> entry : state.entrySet()) {
      Path file = directory.resolve(entry.getKey());
      Files.createDirectories(
          file.getParent(),
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx--x--x")));
      AtomicFiles.replace(file, entry.getValue());
    }
    sync(directory);
    sync(directory.getParent());
  }

  private Path tpm() throws IOException {
    return libvirt.stateDirectories().tpm().resolve(job.uuid());
  }

  static Path formerTpmDirectory(Path directory, VmRestoreJob job) {
    return directory.resolveSibling("%s.before-%s".formatted(job.uuid(), job.files().stem()));
  }

  /** The VM's volumes may now move to this server, and its new disks are added. */
  private void include() throws IOException {
    context
        .settings()
        .update(all -> {
          var before =
              all.selectionFor(job.uuid()).orElse(VmSettingsStore.BackupSelection.INCLUDED);
          all.choices().put(job.uuid(), before.withName(job.preview().vm()).withIncluded(true));
        });
  }

  /** Leaves the VM as it was. Disks that were copied in full are kept, because that takes long. */
  private void rollBack(VmConfigBundle bundle, VmDefinition definition, IOException cause)
      throws IOException {
    boolean hadFormer = job.preview().former().isPresent();
    if (isDefined()) {
      if (hadFormer)
        libvirt.define(new VmDefinition(Files.readString(job.files().formerDefinition())));
      else libvirt.undefine(job.uuid());
    }
    Path tpm = tpm();
    boolean hadTpm = Files.exists(formerTpmDirectory(tpm, job));
    if (hadTpm
        || job.request().start() && job.request().purpose() != VmRestoreRequest.Purpose.ORIGINAL)
      deleteTree(tpm);
    if (hadTpm) Files.move(formerTpmDirectory(tpm, job), tpm);
    String next = "fix the cause and repeat the command; nothing was changed";
    if (job.request().start())
      for (Path file : job.visibleFiles(bundle)) Files.deleteIfExists(file);
    else {
      AtomicFiles.replace(
          job.files().rejectedDefinition(), definition.xml().getBytes(StandardCharsets.UTF_8));
      next =
          "the restored disks are kept in %s. Fix the cause, or edit the definition, and run: virsh define %s"
              .formatted(job.files().directory(), job.files().rejectedDefinition());
    }
    if (job.isRehearsal())
      job = job.withRehearsalResult(new RehearsalBootMonitor(context, job).notStartedOutcome());
    fail(
        ErrorInfo.of(
                ErrorCode.OTHER,
                "the restored VM could not be " + (job.request().start() ? "started" : "defined"))
            .attempted("restore " + job.preview().vm())
            .found(String.valueOf(cause.getMessage()))
            .next(next));
  }

  // ---- bringing the data home

  private void serve() throws IOException {
    for (VmRestorePreview.Disk disk : job.preview().disks()) {
      if (served.containsKey(disk.target())) continue;
      Optional<Libvirt.QemuUser> qemu = libvirt.qemuUser();
      Path socket = job.files().socket(disk.target());
      String name = socket.getFileName().toString();
      var remote =
          new RemotePointDisk(context.self().servers(), job.access(), disk, name, context.env());
      restores.nbdServer().add(remote, WriteCacheMode.DURABLE);
      try {
        served.put(
            disk.target(), new DiskExport(remote, restores.nbdServer().listenUnix(socket, name)));
      } catch (IOException e) {
        restores.nbdServer().removeExport(name);
        throw e;
      }
      if (qemu.isPresent())
        Files.setAttribute(socket, "unix:uid", qemu.get().uid(), LinkOption.NOFOLLOW_LINKS);
    }
  }

  private void stopServing() {
    for (DiskExport export : served.values()) {
      export.listener().close();
      restores.nbdServer().removeExport(export.disk().name());
      export.disk().close();
    }
    served.clear();
  }

  private void stream() throws IOException {
    Optional<VmDefinition> current = libvirt.liveDefinition(job.uuid());
    resumeGuest();
    long done = 0;
    for (VmRestorePreview.Disk disk : job.preview().disks()) {
      if (verified.contains(disk.target())) done += disk.sizeBytes();
      else if (current.isPresent() && isRemote(current.get(), disk))
        done += pull(current.get(), disk);
      else if (!verify(disk)) return;
    }
    bytesDone = done;
    if (verified.size() < job.preview().disks().size()) return;
    detachFromBackup();
    if (current.isPresent() && libvirt.isPausedSinceStart(job.uuid()))
      libvirt.forcePowerOff(job.uuid());
    finish();
  }

  /** A lasting error, such as a full disk, pauses the guest again at once; it is logged once. */
  private void resumeGuest() throws IOException {
    boolean isResumed = libvirt.resumeAfterIoError(job.uuid());
    if (isResumed && !wasResumed)
      LOG.warn("resumed {}, which QEMU had paused after an I/O error", job.preview().vm());
    wasResumed = isResumed;
  }

  private boolean isRemote(VmDefinition definition, VmRestorePreview.Disk disk) throws IOException {
    return definition.usesBackingSocket(job.files().socket(disk.target()));
  }

  /** Only QEMU can copy the data, so a VM that was shut down too early is started paused. */
  private long pull(VmDefinition current, VmRestorePreview.Disk disk) throws IOException {
    if (!current.toVm().isRunning() && !isRunning()) libvirt.startPaused(job.uuid());
    VmDisk which = new VmDisk(job.uuid(), disk.target());
    Optional<Long> position = libvirt.blockPullPosition(which);
    if (position.isPresent()) return Math.min(disk.sizeBytes(), position.get());
    // The job may have finished since the definition was read.
    Optional<VmDefinition> now = libvirt.liveDefinition(job.uuid());
    if (now.isPresent() && isRemote(now.get(), disk)) libvirt.startBlockPull(which);
    return 0;
  }

  /**
   * Makes a copied disk durable, and checks that it no longer needs the archive. QEMU removes the
   * backing file from the image's header while the image's tables are still only in its memory. If
   * it was killed at that point, the copy is resumed.
   *
   * @return whether the disk is complete
   */
  private boolean verify(VmRestorePreview.Disk disk) throws IOException {
    Path file = Path.of(disk.path());
    Optional<VirtualMachine> definedVm = libvirt.findVm(job.uuid());
    Optional<VirtualMachine.Disk> attached =
        definedVm
            .flatMap(vm -> vm.disk(disk.target()))
            .filter(used -> used.source().equals(Optional.of(disk.path())));
    boolean isRunning = definedVm.filter(VirtualMachine::isRunning).isPresent();
    if (attached.isPresent() && isRunning) libvirt.flush(job.uuid(), attached.get());
    if (Files.exists(file)
        && new OverlayCompletionCheck(libvirt, file).isComplete(served.get(disk.target()).disk())) {
      sync(file);
      verified.add(disk.target());
      return true;
    }
    // QEMU may have been killed or restarted during the check.
    if (!libvirt.findVm(job.uuid()).equals(definedVm)) return false;
    if (attached.isEmpty() || isRunning || !Files.exists(file)) failIncomplete(disk);
    else {
      VmDefinition stored = libvirt.persistentDefinition(job.uuid());
      libvirt.define(
          stored.withDisks(
              definedVm.get().name(),
              Map.of(disk.target(), job.restoredDisk(disk)),
              Optional.of(stored)));
    }
    return false;
  }

  /**
   * Updates the definition for the VM's next start: the disks get their original error policies
   * back, and no longer refer to the backup. libvirt usually removes those references itself, but
   * not if somebody has edited the definition. It cannot change the policy of a running disk.
   */
  private void detachFromBackup() throws IOException {
    if (!libvirt.isPersistent(job.uuid())) return;
    VmDefinition stored = libvirt.persistentDefinition(job.uuid());
    for (String target : verified)
      if (stored.usesBackingSocket(job.files().socket(target)))
        stored = stored.withoutBacking(target);
    libvirt.define(stored.withErrorPoliciesOf(restores.bundle(job).definition(), verified));
  }

  private void failIncomplete(VmRestorePreview.Disk disk) throws IOException {
    fail(
        ErrorInfo.of(
                ErrorCode.TARGET_CHANGED,
                "the VM lost its connection to the backup before all data had arrived")
            .attempted("restore " + job.preview().vm())
            .found(
                disk.path()
                    + " is incomplete; the VM or its disk was removed, or the VM was restarted after a crash")
            .next(
                "delete the files %s/%s-*, and restore the VM again"
                    .formatted(job.files().directory(), job.files().stem())));
  }

  // ---- rehearsing

  private void rehearse() throws IOException {
    RehearsalBootMonitor monitor = new RehearsalBootMonitor(context, job);
    if (job.rehearsal().isEmpty() && !isCancelled) {
      resumeGuest();
      Optional<VmInfo.BootRehearsalResult> outcome = monitor.outcome();
      if (outcome.isEmpty()) return;
      job = restores.save(job.withRehearsalResult(outcome.get()));
    }
    if (isRunning()) libvirt.forcePowerOff(job.uuid());
    deleteTree(tpm());
    advance(VmRestoreJob.Phase.DONE);
  }

  /** Ends a rehearsal. A restore that has been launched always runs to its end. */
  void cancel() {
    isCancelled = true;
  }

  // ---- state

  private void advance(VmRestoreJob.Phase next) throws IOException {
    if (next.isTerminal()) release();
    job = restores.save(job.withPhase(next, context.env().now()));
  }

  private void fail(ErrorInfo reason) throws IOException {
    release();
    job = restores.save(job.withFailure(reason, context.env().now()));
  }

  private void release() throws IOException {
    stopServing();
    job.files().deleteHidden();
    if (job.rehearsal().isPresent())
      context
          .settings()
          .update(all ->
              all.rehearsals().put(job.request().sourceVolumePrefix(), job.rehearsal().get()));
  }

  /** The next process continues the job. */
  void stop() {
    isStopped = true;
  }

  long bytesDone() {
    return bytesDone;
  }

  /** Why there is no progress. */
  Optional<String> waitReason() {
    return served.values().stream()
        .flatMap(export -> export.disk().lastError().stream())
        .findFirst()
        .or(() -> error);
  }

  private static void sync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path)) {
      channel.force(true);
    }
  }

  /** swtpm's user owns the tree, and could replace a directory in it with a link. */
  private static void deleteTree(Path directory) throws IOException {
    if (!Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) return;
    try (PathHandle parent = PathHandle.openDirectory(directory.getParent())) {
      parent.deleteChildTree(directory.getFileName().toString());
    }
  }
}

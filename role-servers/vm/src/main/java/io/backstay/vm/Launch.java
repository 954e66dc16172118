package io.backstay.vm;

import io.backstay.device.PathHandle;
import io.backstay.device.SmallFile;
import io.backstay.model.MachineFacts;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.VmDisk;
import io.backstay.nbd.NbdListener;
import io.backstay.nbd.WriteCache;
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
 * on {@link BorrowedDisk}s, which are served until neither the files nor libvirt refer to them.
 */
final class Launch {
  private static final Logger LOG = LoggerFactory.getLogger(Launch.class);
  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);
  private static final Duration RETRY_AFTER = Duration.ofSeconds(5);
  private static final FileAttribute<Set<PosixFilePermission>> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  private record Served(BorrowedDisk disk, NbdListener listener) {}

  private final Restores.Ground ground;
  private final Libvirt libvirt;
  private final Restores restores;
  private final Map<String, Served> served = new ConcurrentHashMap<>();

  /** The targets of the disks whose data has arrived and is durable. */
  private final Set<String> verified = new HashSet<>();

  private volatile RestoreJob job;
  private volatile long bytesDone;
  private volatile Optional<String> trouble = Optional.empty();
  private volatile boolean isCancelled;
  private volatile boolean isStopped;

  Launch(Restores.Ground ground, Restores restores, RestoreJob job) {
    this.ground = ground;
    this.libvirt = ground.libvirt();
    this.restores = restores;
    this.job = job;
  }

  void begin(Runnable whenOver) {
    ground
        .time()
        .fork(
            "restore " + job.preview().vm(),
            () -> {
              try {
                while (!isStopped && !attempt())
                  ground.time().sleep(waiting().isPresent() ? RETRY_AFTER : LOOK_EVERY);
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              } finally {
                withdraw();
                whenOver.run();
              }
            });
  }

  /** Does what can be done now. Returns whether the job is over. */
  private boolean attempt() {
    try {
      if (job.order().start()) serve();
      if (job.phase() == RestoreJob.Phase.DEFINING) convert();
      if (job.phase() == RestoreJob.Phase.DEFINING) define();
      if (job.phase() == RestoreJob.Phase.STARTED) {
        if (job.isRehearsal()) rehearse();
        else stream();
      }
      trouble = Optional.empty();
    } catch (IOException | RuntimeException e) {
      Optional<String> now = Optional.of(String.valueOf(e.getMessage()));
      if (!now.equals(trouble))
        LOG.warn("the restore of {} will be retried", job.preview().vm(), e);
      trouble = now;
    }
    return job.phase().isOver();
  }

  // ---- defining and starting

  /** Each raw image is deleted only after its conversion is durable. */
  private void convert() throws IOException {
    for (MachinePreview.Disk disk : job.preview().disks()) {
      Path raw = Path.of(disk.staging());
      if (!job.isConverted(disk) || !Files.exists(raw)) continue;
      Path converted = converted(disk);
      try {
        enlarge(raw, disk);
        Files.deleteIfExists(converted);
        Files.createFile(converted, OWNER_ONLY);
        libvirt.run(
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
            Refusal.of(
                    RefusalCode.OTHER,
                    "%s could not be converted to qcow2".formatted(disk.target()))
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

  private static Path converted(MachinePreview.Disk disk) {
    return Path.of(disk.staging() + ".qcow2");
  }

  private void define() throws IOException {
    Optional<Definition> present = libvirt.stored(job.uuid());
    boolean wasDefined = present.isPresent() && hasNewDisks(present.get());
    Bundle bundle = restores.bundle(job);
    Definition definition = job.definition(bundle, present, _ -> {});
    try {
      if (!wasDefined) {
        if (present.isPresent() && isRunning())
          throw new IOException("somebody has started the VM");
        createFiles(bundle, present);
        if (job.isRehearsal()) libvirt.create(definition);
        else libvirt.define(definition);
      }
      if (job.order().start() && !isRunning()) libvirt.start(job.uuid());
    } catch (IOException e) {
      // Without libvirt, it is unknown whether the call had an effect.
      if (!libvirt.answers()) throw e;
      // After a crash, the guest may have run already. Its data is then brought home in any case.
      if (!job.order().start() || !wasDefined && !(isRunning() && isDefined())) {
        rollBack(bundle, definition, e);
        return;
      }
    }
    if (job.order().purpose() == MachineOrder.Purpose.ORIGINAL) include();
    if (job.order().start()) advance(RestoreJob.Phase.STARTED);
    else finish();
  }

  /** Autostart is restored last, because a VM must not boot before all its data has arrived. */
  private void finish() throws IOException {
    boolean isNewHere =
        job.order().purpose() == MachineOrder.Purpose.ORIGINAL && job.preview().former().isEmpty();
    if (isNewHere && restores.bundle(job).files().containsKey(Bundle.AUTOSTART) && isDefined())
      libvirt.enableAutostart(job.uuid());
    advance(RestoreJob.Phase.DONE);
  }

  private boolean isRunning() throws IOException {
    return libvirt.machine(job.uuid()).filter(VirtualMachine::isRunning).isPresent();
  }

  private boolean isDefined() throws IOException {
    Optional<Definition> present = libvirt.stored(job.uuid());
    return present.isPresent() && hasNewDisks(present.get());
  }

  /** Also looks at backing files, because somebody may have taken a snapshot since. */
  private boolean hasNewDisks(Definition definition) throws IOException {
    String first = job.preview().disks().getFirst().path();
    return VirtualMachine.elements(VirtualMachine.root(definition.xml()), "source").stream()
        .anyMatch(source ->
            source.getAttribute("file").equals(first) || source.getAttribute("dev").equals(first));
  }

  private void createFiles(Bundle bundle, Optional<Definition> present) throws IOException {
    if (present.isPresent())
      SmallFile.replace(job.files().former(), present.get().xml().getBytes(StandardCharsets.UTF_8));
    for (MachinePreview.Disk disk : job.preview().disks()) {
      if (job.order().start()) createOverlay(disk);
      else if (job.kind(disk) != Definition.Kind.BLOCK_DEVICE) moveIntoPlace(disk);
    }
    for (Map.Entry<Path, byte[]> file : job.accessories(bundle).entrySet())
      SmallFile.replace(file.getKey(), file.getValue());
    sync(Path.of(job.files().directory()));
    if (!bundle.below(Bundle.TPM).isEmpty()) replaceTpm(bundle.below(Bundle.TPM));
  }

  private void createOverlay(MachinePreview.Disk disk) throws IOException {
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
    libvirt.run(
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

  private void moveIntoPlace(MachinePreview.Disk disk) throws IOException {
    Path file = Path.of(disk.path());
    if (Files.exists(file)) return;
    if (!job.isConverted(disk)) enlarge(Path.of(disk.staging()), disk);
    Files.move(job.isConverted(disk) ? converted(disk) : Path.of(disk.staging()), file);
  }

  private void enlarge(Path file, MachinePreview.Disk disk) throws IOException {
    if (!Files.exists(file)) throw new NoSuchFileException(file.toString());
    try (RandomAccessFile image = new RandomAccessFile(file.toFile(), "rw")) {
      image.setLength(job.sizes().get(disk.target()));
      image.getFD().sync();
    }
  }

  /** libvirt gives the files to swtpm's user when the VM starts. */
  private void replaceTpm(Map<String, byte[]> state) throws IOException {
    Path directory = tpm();
    if (Files.exists(directory) && !Files.exists(formerTpm(directory, job)))
      Files.move(directory, formerTpm(directory, job));
    deleteTree(directory);
    for (Map.Entry<String, byte[]> one : state.entrySet()) {
      Path file = directory.resolve(one.getKey());
      Files.createDirectories(
          file.getParent(),
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx--x--x")));
      SmallFile.replace(file, one.getValue());
    }
    sync(directory);
    sync(directory.getParent());
  }

  private Path tpm() throws IOException {
    return libvirt.home().tpm().resolve(job.uuid());
  }

  static Path formerTpm(Path directory, RestoreJob job) {
    return directory.resolveSibling("%s.before-%s".formatted(job.uuid(), job.files().stem()));
  }

  /** The VM's volumes may now move to this server, and its new disks are added (rule V13). */
  private void include() throws IOException {
    ground
        .settings()
        .update(all -> {
          var before = all.choice(job.uuid()).orElse(MachineSettings.Choice.INCLUDED);
          all.choices().put(job.uuid(), before.named(job.preview().vm()).including(true));
        });
  }

  /** Leaves the VM as it was. Disks that were copied in full are kept, because that takes long. */
  private void rollBack(Bundle bundle, Definition definition, IOException cause)
      throws IOException {
    boolean hadFormer = job.preview().former().isPresent();
    if (isDefined()) {
      if (hadFormer) libvirt.define(new Definition(Files.readString(job.files().former())));
      else libvirt.undefine(job.uuid());
    }
    Path tpm = tpm();
    boolean hadTpm = Files.exists(formerTpm(tpm, job));
    if (hadTpm || job.order().start() && job.order().purpose() != MachineOrder.Purpose.ORIGINAL)
      deleteTree(tpm);
    if (hadTpm) Files.move(formerTpm(tpm, job), tpm);
    String next = "fix the cause and repeat the command; nothing was changed";
    if (job.order().start()) for (Path file : job.visible(bundle)) Files.deleteIfExists(file);
    else {
      SmallFile.replace(job.files().refused(), definition.xml().getBytes(StandardCharsets.UTF_8));
      next =
          "the restored disks are kept in %s. Fix the cause, or edit the definition, and run: virsh define %s"
              .formatted(job.files().directory(), job.files().refused());
    }
    if (job.isRehearsal()) job = job.with(new Rehearsing(ground, job).notStarted());
    fail(
        Refusal.of(
                RefusalCode.OTHER,
                "the restored VM could not be " + (job.order().start() ? "started" : "defined"))
            .attempted("restore " + job.preview().vm())
            .found(String.valueOf(cause.getMessage()))
            .next(next));
  }

  // ---- bringing the data home

  private void serve() throws IOException {
    for (MachinePreview.Disk disk : job.preview().disks()) {
      if (served.containsKey(disk.target())) continue;
      Optional<Libvirt.User> qemu = libvirt.qemuUser();
      Path socket = job.files().socket(disk.target());
      String name = socket.getFileName().toString();
      var borrowed =
          new BorrowedDisk(ground.self().servers(), job.access(), disk, name, ground.time());
      restores.nbd().add(borrowed, WriteCache.DURABLE);
      try {
        served.put(disk.target(), new Served(borrowed, restores.nbd().listenUnix(socket, name)));
      } catch (IOException e) {
        restores.nbd().remove(name);
        throw e;
      }
      if (qemu.isPresent())
        Files.setAttribute(socket, "unix:uid", qemu.get().uid(), LinkOption.NOFOLLOW_LINKS);
    }
  }

  private void withdraw() {
    for (Served one : served.values()) {
      one.listener().close();
      restores.nbd().remove(one.disk().name());
      one.disk().close();
    }
    served.clear();
  }

  private void stream() throws IOException {
    Optional<Definition> current = libvirt.current(job.uuid());
    long done = 0;
    for (MachinePreview.Disk disk : job.preview().disks()) {
      if (verified.contains(disk.target())) done += disk.sizeBytes();
      else if (current.isPresent() && isBorrowed(current.get(), disk))
        done += pull(current.get(), disk);
      else if (!verify(disk)) return;
    }
    bytesDone = done;
    if (verified.size() < job.preview().disks().size()) return;
    forgetBacking();
    if (current.isPresent() && libvirt.isPausedSinceStart(job.uuid())) libvirt.destroy(job.uuid());
    finish();
  }

  private boolean isBorrowed(Definition definition, MachinePreview.Disk disk) throws IOException {
    return definition.readsFrom(job.files().socket(disk.target()));
  }

  /** Only QEMU can copy the data, so a VM that was shut down too early is started paused. */
  private long pull(Definition current, MachinePreview.Disk disk) throws IOException {
    if (!current.machine().isRunning() && !isRunning()) libvirt.startPaused(job.uuid());
    VmDisk which = new VmDisk(job.uuid(), disk.target());
    Optional<Long> position = libvirt.pulled(which);
    if (position.isPresent()) return Math.min(disk.sizeBytes(), position.get());
    // The job may have finished since the definition was read.
    Optional<Definition> now = libvirt.current(job.uuid());
    if (now.isPresent() && isBorrowed(now.get(), disk)) libvirt.pull(which);
    return 0;
  }

  /**
   * Makes a copied disk durable, and checks that it no longer needs the archive. QEMU removes the
   * backing file from the image's header while the image's tables are still only in its memory. If
   * it was killed at that point, the copy is resumed.
   *
   * @return whether the disk is complete
   */
  private boolean verify(MachinePreview.Disk disk) throws IOException {
    Path file = Path.of(disk.path());
    Optional<VirtualMachine> machine = libvirt.machine(job.uuid());
    Optional<VirtualMachine.Disk> attached =
        machine
            .flatMap(vm -> vm.disk(disk.target()))
            .filter(used -> used.source().equals(Optional.of(disk.path())));
    boolean isRunning = machine.filter(VirtualMachine::isRunning).isPresent();
    if (attached.isPresent() && isRunning) libvirt.flush(job.uuid(), attached.get());
    if (Files.exists(file)
        && new OverlayCheck(libvirt, file).isComplete(served.get(disk.target()).disk())) {
      sync(file);
      verified.add(disk.target());
      return true;
    }
    // QEMU may have been killed or restarted during the check.
    if (!libvirt.machine(job.uuid()).equals(machine)) return false;
    if (attached.isEmpty() || isRunning || !Files.exists(file)) abandoned(disk);
    else {
      Definition stored = libvirt.definition(job.uuid());
      libvirt.define(
          stored.withDisks(
              machine.get().name(), Map.of(disk.target(), job.newDisk(disk)), Optional.of(stored)));
    }
    return false;
  }

  /** libvirt usually updates the stored definition too, but not if somebody has edited it. */
  private void forgetBacking() throws IOException {
    for (MachinePreview.Disk disk : job.preview().disks()) {
      Optional<Definition> stored = libvirt.stored(job.uuid());
      if (stored.isPresent() && stored.get().readsFrom(job.files().socket(disk.target())))
        libvirt.define(stored.get().withoutBacking(disk.target()));
    }
  }

  private void abandoned(MachinePreview.Disk disk) throws IOException {
    fail(
        Refusal.of(
                RefusalCode.TARGET_CHANGED,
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
    Rehearsing rehearsing = new Rehearsing(ground, job);
    if (job.rehearsal().isEmpty() && !isCancelled) {
      Optional<MachineFacts.Rehearsal> outcome = rehearsing.outcome();
      if (outcome.isEmpty()) return;
      job = restores.save(job.with(outcome.get()));
    }
    if (isRunning()) libvirt.destroy(job.uuid());
    deleteTree(tpm());
    advance(RestoreJob.Phase.DONE);
  }

  /** Ends a rehearsal. A restore that has been launched always runs to its end. */
  void cancel() {
    isCancelled = true;
  }

  // ---- state

  private void advance(RestoreJob.Phase next) throws IOException {
    if (next.isOver()) release();
    job = restores.save(job.in(next, ground.time().now()));
  }

  private void fail(Refusal reason) throws IOException {
    release();
    job = restores.save(job.failed(reason, ground.time().now()));
  }

  private void release() throws IOException {
    withdraw();
    job.files().deleteHidden();
    if (job.rehearsal().isPresent())
      ground
          .settings()
          .update(all -> all.rehearsals().put(job.order().prefix(), job.rehearsal().get()));
  }

  /** The next process continues the job. */
  void stop() {
    isStopped = true;
  }

  long bytesDone() {
    return bytesDone;
  }

  /** Why there is no progress. */
  Optional<String> waiting() {
    return served.values().stream()
        .flatMap(one -> one.disk().trouble().stream())
        .findFirst()
        .or(() -> trouble);
  }

  private static void sync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path)) {
      channel.force(true);
    }
  }

  /** swtpm's user owns the tree, and could replace a directory in it with a link. */
  private static void deleteTree(Path directory) throws IOException {
    if (!Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) return;
    try (PathHandle parent = PathHandle.directory(directory.getParent())) {
      parent.deleteTree(directory.getFileName().toString());
    }
  }
}

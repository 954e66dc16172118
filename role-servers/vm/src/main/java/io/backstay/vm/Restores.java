package io.backstay.vm;

import io.backstay.device.SmallFile;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.nbd.NbdLimits;
import io.backstay.nbd.NbdServer;
import io.backstay.seam.Devices;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.Cbor;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The restores and rehearsals of virtual machines on this host (rules V12 and V17). Each has a file
 * with its {@link RestoreJob}, and one with its {@link Bundle}. Once launched, a job continues
 * without Temporal, also after a restart of this server, because a running guest depends on it.
 */
final class Restores {
  private static final Logger LOG = LoggerFactory.getLogger(Restores.class);

  /** As long as the ledger keeps the result of an operation. */
  private static final Duration KEPT = Duration.ofDays(30);

  private static final String JOB = ".job";
  private static final int ID_CHARACTERS = 8;

  /**
   * @param directory holds the jobs and screenshots
   */
  record Ground(
      Hypervisor.Server self,
      Libvirt libvirt,
      Devices devices,
      MachineSettings settings,
      Path directory,
      Time time) {}

  private final Ground ground;

  /** By id. */
  private final Map<String, RestoreJob> jobs = new ConcurrentHashMap<>();

  private final Map<String, Launch> launched = new ConcurrentHashMap<>();

  /** Held while a job is created, leaves the phase PREPARED or is forgotten. */
  private final Guard lock = new Guard();

  private Optional<NbdServer> nbd = Optional.empty();

  Restores(Ground ground) {
    this.ground = ground;
  }

  void resume() throws IOException {
    if (!Files.isDirectory(ground.directory())) return;
    try (var files = Files.newDirectoryStream(ground.directory(), "*" + JOB)) {
      for (Path file : files)
        try {
          RestoreJob job = Cbor.json().readValue(file.toFile(), RestoreJob.class);
          jobs.put(job.files().id(), job);
        } catch (IOException e) {
          LOG.error("the restore in {} cannot be resumed", file, e);
        }
    }
    for (RestoreJob job : jobs.values())
      if (job.phase() != RestoreJob.Phase.PREPARED && !job.phase().isOver()) begin(job);
  }

  void stop() {
    launched.values().forEach(Launch::stop);
    try (var _ = lock.hold()) {
      nbd.ifPresent(NbdServer::close);
    }
  }

  MachinePreview preview(MachineCommand.PreviewMachine preview)
      throws RefusedException, IOException, InterruptedException {
    return new RestorePlanner(ground, preview.order(), preview.access(), id("preview"))
        .plan()
        .job()
        .preview();
  }

  MachinePreview prepare(MachineCommand.PrepareMachine prepare)
      throws RefusedException, IOException, InterruptedException {
    String id = id(prepare.run());
    MachineOrder order = prepare.order();
    if (jobs.containsKey(id)) return same(jobs.get(id), order).preview();
    authorise(prepare);
    RestorePlanner.Planned planned = new RestorePlanner(ground, order, prepare.access(), id).plan();
    requireApproved(planned.job());
    try (var _ = lock.hold()) {
      if (jobs.containsKey(id)) return same(jobs.get(id), order).preview();
      tidy(planned.job());
      Files.createDirectories(ground.directory());
      SmallFile.replace(bundleFile(id), planned.bundle().bytes());
      save(planned.job());
    }
    return planned.job().preview();
  }

  private static String id(String run) {
    return Cbor.hash(run).substring(0, ID_CHARACTERS);
  }

  private static RestoreJob same(RestoreJob job, MachineOrder order) throws RefusedException {
    if (job.order().equals(order)) return job;
    throw new RefusedException(
        RefusalCode.INPUT_MISMATCH, "this run has prepared a different restore");
  }

  /** A rehearsal changes nothing that lasts, so the permission to read the points is enough. */
  private void authorise(MachineCommand.PrepareMachine prepare) throws RefusedException {
    MachineOrder order = prepare.order();
    if (order.purpose() == MachineOrder.Purpose.REHEARSAL && order.approved().isEmpty()) return;
    Signed grant =
        prepare
            .grant()
            .orElseThrow(() ->
                new RefusedException(
                    Refusal.of(
                            RefusalCode.GRANT_REQUIRED,
                            "restoring a VM requires an operator's grant")
                        .next("use 'backstay vm restore', which signs a grant")));
    ground
        .self()
        .grants()
        .check(grant, MachineOrder.GRANT, order.volume(), Cbor.hash(order), prepare.run());
  }

  private static void requireApproved(RestoreJob job) throws RefusedException {
    List<String> open = new ArrayList<>(job.preview().hostResources());
    open.removeAll(job.order().approved());
    if (open.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.GRANT_REQUIRED,
                "the definition uses resources of the host that nobody has approved")
            .found(String.join("; ", open))
            .next("use 'backstay vm restore', which shows them and asks"));
  }

  /**
   * Forgets old jobs, and makes way for a new one. Only one run at a time restores a VM under one
   * name, so an earlier job that is still prepared belongs to a run that was terminated.
   */
  private void tidy(RestoreJob next) throws RefusedException, IOException {
    for (RestoreJob job : List.copyOf(jobs.values())) {
      boolean isRival = !job.phase().isOver() && job.preview().vm().equals(next.preview().vm());
      if (isRival
          && job.phase() == RestoreJob.Phase.PREPARED
          && job.order().volume().equals(next.order().volume())) cancel(job);
      else if (isRival)
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.IN_USE,
                    "another restore of %s is in progress".formatted(job.preview().vm()))
                .next("wait for it; see: backstay run list --open"));
      else if (job.phase().isOver() && job.since().plus(KEPT).isBefore(ground.time().now())) {
        Files.deleteIfExists(ground.directory().resolve(job.files().id() + JOB));
        jobs.remove(job.files().id());
      }
    }
  }

  /** Whether a prepared job lets an archive write this volume to this path. */
  boolean expects(String volume, String path) {
    return jobs.values().stream()
        .filter(job -> job.phase() == RestoreJob.Phase.PREPARED && !job.order().start())
        .flatMap(job -> job.preview().disks().stream())
        .anyMatch(disk -> disk.volume().equals(volume) && disk.staging().equals(path));
  }

  Reply.MachineProgress launch(String run)
      throws RefusedException, IOException, InterruptedException {
    String id = id(run);
    if (!jobs.containsKey(id))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.UNKNOWN_OPERATION, "the storage server has no record of this restore")
              .next("start the restore again"));
    if (jobs.get(id).phase() == RestoreJob.Phase.PREPARED) claim(id);
    RestoreJob job = jobs.get(id);
    if (job.failure().isPresent()) throw new RefusedException(job.failure().get());
    return progress(job);
  }

  /** The jobs that are past the phase PREPARED, and not over. */
  List<Reply.Machines.Launched> launched() {
    return launched.keySet().stream()
        .map(jobs::get)
        .map(job ->
            new Reply.Machines.Launched(
                job.order().volume(),
                job.preview().vm(),
                job.isRehearsal(),
                job.since(),
                job.isRehearsal()
                    ? 0
                    : job.preview().disks().stream()
                        .mapToLong(MachinePreview.Disk::sizeBytes)
                        .sum(),
                progress(job)))
        .toList();
  }

  private Reply.MachineProgress progress(RestoreJob job) {
    Optional<Launch> running = Optional.ofNullable(launched.get(job.files().id()));
    return new Reply.MachineProgress(
        job.order().start() && job.phase() != RestoreJob.Phase.DEFINING,
        job.phase() == RestoreJob.Phase.DONE,
        running.map(Launch::bytesDone).orElse(0L),
        running.flatMap(Launch::waiting),
        job.rehearsal());
  }

  private void claim(String id) throws RefusedException, IOException, InterruptedException {
    RestoreJob job = jobs.get(id);
    if (job.order().purpose() == MachineOrder.Purpose.ORIGINAL && !job.order().start())
      new RestorePlanner(ground, job.order(), job.access(), id).requireOffElsewhere();
    try (var _ = lock.hold()) {
      if (jobs.get(id).phase() != RestoreJob.Phase.PREPARED) return;
      RestorePlanner.requireFree(ground.libvirt(), job, bundle(job));
      begin(save(job.in(RestoreJob.Phase.DEFINING, ground.time().now())));
    }
  }

  private void begin(RestoreJob job) {
    String id = job.files().id();
    Launch launch = new Launch(ground, this, job);
    launched.put(id, launch);
    launch.begin(() -> launched.remove(id));
  }

  void abandon(String run) throws IOException {
    try (var _ = lock.hold()) {
      RestoreJob job = jobs.get(id(run));
      if (job != null && job.phase() == RestoreJob.Phase.PREPARED) cancel(job);
      else Optional.ofNullable(launched.get(id(run))).ifPresent(Launch::cancel);
    }
  }

  private void cancel(RestoreJob job) throws IOException {
    job.files().deleteHidden();
    save(
        job.failed(
            Refusal.of(RefusalCode.CANCELLED, "the restore was cancelled"), ground.time().now()));
  }

  /**
   * The job is durable when this returns. The bundle holds secrets, so it goes when the job ends.
   */
  RestoreJob save(RestoreJob job) throws IOException {
    String id = job.files().id();
    SmallFile.replace(ground.directory().resolve(id + JOB), Cbor.json().writeValueAsBytes(job));
    jobs.put(id, job);
    if (job.phase().isOver()) Files.deleteIfExists(bundleFile(id));
    return job;
  }

  Bundle bundle(RestoreJob job) throws IOException {
    return Bundle.read(Files.readAllBytes(bundleFile(job.files().id())));
  }

  private Path bundleFile(String id) {
    return ground.directory().resolve(id + ".bundle");
  }

  /**
   * Serves borrowed disks on Unix sockets. Most servers never need it, so it starts on first use.
   */
  NbdServer nbd() {
    try (var _ = lock.hold()) {
      if (nbd.isEmpty())
        nbd =
            Optional.of(new NbdServer(ground.time(), NbdLimits.EXPORTS, new SimpleMeterRegistry()));
      return nbd.get();
    }
  }
}

package io.backstay.vm;

import io.backstay.device.AtomicFiles;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.SignedContent;
import io.backstay.model.VmInfo;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.nbd.NbdLimits;
import io.backstay.nbd.NbdServer;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import io.backstay.wire.VmCommand;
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
 * The restores and rehearsals of virtual machines on this host. Each has a file with its {@link
 * VmRestoreJob}, and one with its {@link VmConfigBundle}. Once launched, a job continues without
 * Temporal, also after a restart of this server, because a running guest depends on it.
 */
final class VmRestoreService {
  private static final Logger LOG = LoggerFactory.getLogger(VmRestoreService.class);

  /** As long as the ledger keeps the result of an operation. */
  private static final Duration JOB_RETENTION = Duration.ofDays(30);

  private static final String JOB = ".job";
  private static final int ID_CHARACTERS = 8;

  /**
   * @param directory holds the jobs and screenshots
   */
  record RestoreContext(
      LibvirtVmHost.StorageServerContext self,
      Libvirt libvirt,
      DeviceProvider devices,
      VmSettingsStore settings,
      Path directory,
      Env env) {}

  private final RestoreContext context;

  /** By id. */
  private final Map<String, VmRestoreJob> jobs = new ConcurrentHashMap<>();

  private final Map<String, VmRestoreTask> tasks = new ConcurrentHashMap<>();

  /** Held while a job is created, leaves the phase PREPARED or is forgotten. */
  private final CloseableLock lock = new CloseableLock();

  private Optional<NbdServer> nbdServer = Optional.empty();

  VmRestoreService(RestoreContext context) {
    this.context = context;
  }

  void resume() throws IOException {
    if (!Files.isDirectory(context.directory())) return;
    try (var files = Files.newDirectoryStream(context.directory(), "*" + JOB)) {
      for (Path file : files)
        try {
          VmRestoreJob job = Cbor.jsonMapper().readValue(file.toFile(), VmRestoreJob.class);
          jobs.put(job.files().id(), job);
        } catch (IOException e) {
          LOG.error("the restore in {} cannot be resumed", file, e);
        }
    }
    for (VmRestoreJob job : jobs.values())
      if (job.phase() != VmRestoreJob.Phase.PREPARED && !job.phase().isTerminal()) begin(job);
  }

  void stop() {
    tasks.values().forEach(VmRestoreTask::stop);
    try (var _ = lock.acquire()) {
      nbdServer.ifPresent(NbdServer::close);
    }
  }

  VmRestorePreview preview(VmCommand.PreviewVmRestore preview)
      throws BackstayException, IOException, InterruptedException {
    return new VmRestorePlanner(context, preview.request(), preview.access(), id("preview"))
        .plan()
        .job()
        .preview();
  }

  /** Plans a copy, which needs the same networks, firmware and space as a failover. */
  VmRestorePreview checkStandby(VmCommand.CheckStandby check)
      throws BackstayException, IOException, InterruptedException {
    context
        .self()
        .grants()
        .verifyVmAccess(check.access())
        .requireAllowed(context.self().name(), check.volume(), context.self().name());
    VmRestoreRequest request =
        VmRestoreRequest.builder()
            .volume(check.volume())
            .storage(context.self().name())
            .purpose(VmRestoreRequest.Purpose.COPY)
            .name(Optional.of("backstay-standby-check"))
            .start(true)
            .build();
    try {
      VmRestorePreview preview = preview(new VmCommand.PreviewVmRestore(request, check.access()));
      recordStandbyCheck(request, Optional.empty());
      return preview;
    } catch (BackstayException e) {
      recordStandbyCheck(
          request, Optional.of("%s (%s)".formatted(e.error().message(), e.error().found())));
      throw e;
    }
  }

  private void recordStandbyCheck(VmRestoreRequest request, Optional<String> problem)
      throws IOException {
    context
        .settings()
        .update(all ->
            all.standbyChecks()
                .put(
                    request.sourceVolumePrefix(),
                    new VmInfo.StandbyCheck(context.env().now(), problem)));
  }

  VmRestorePreview prepare(VmCommand.PrepareVmRestore prepare)
      throws BackstayException, IOException, InterruptedException {
    String id = id(prepare.run());
    VmRestoreRequest request = prepare.request();
    if (jobs.containsKey(id)) return requireSameRequest(jobs.get(id), request).preview();
    authorise(prepare);
    VmRestorePlanner.PlannedRestore planned =
        new VmRestorePlanner(context, request, prepare.access(), id).plan();
    requireApproved(planned.job());
    try (var _ = lock.acquire()) {
      if (jobs.containsKey(id)) return requireSameRequest(jobs.get(id), request).preview();
      cleanUp(planned.job());
      Files.createDirectories(context.directory());
      AtomicFiles.replace(bundleFile(id), planned.bundle().encode());
      save(planned.job());
    }
    return planned.job().preview();
  }

  private static String id(String run) {
    return Cbor.hash(run).substring(0, ID_CHARACTERS);
  }

  private static VmRestoreJob requireSameRequest(VmRestoreJob job, VmRestoreRequest request)
      throws BackstayException {
    if (job.request().equals(request)) return job;
    throw ErrorCode.INPUT_MISMATCH.exception("this run has prepared a different restore");
  }

  /** A rehearsal changes nothing that lasts, so the permission to read the points is enough. */
  private void authorise(VmCommand.PrepareVmRestore prepare) throws BackstayException {
    VmRestoreRequest request = prepare.request();
    if (request.purpose() == VmRestoreRequest.Purpose.REHEARSAL && request.approved().isEmpty())
      return;
    SignedContent grant =
        prepare
            .grant()
            .orElseThrow(() ->
                ErrorCode.GRANT_REQUIRED
                    .exception("restoring a VM requires an operator's grant")
                    .next("use 'backstay vm restore', which signs a grant"));
    context
        .self()
        .grants()
        .verify(grant, VmRestoreRequest.GRANT, request.volume(), Cbor.hash(request), prepare.run());
  }

  private static void requireApproved(VmRestoreJob job) throws BackstayException {
    List<String> open = new ArrayList<>(job.preview().hostResources());
    open.removeAll(job.request().approved());
    if (open.isEmpty()) return;
    throw ErrorCode.GRANT_REQUIRED
        .exception("the definition uses resources of the host that nobody has approved")
        .found(String.join("; ", open))
        .next("use 'backstay vm restore', which shows them and asks");
  }

  /**
   * Forgets old jobs, and makes way for a new one. Only one run at a time restores a VM under one
   * name, so an earlier job that is still prepared belongs to a run that was terminated.
   */
  private void cleanUp(VmRestoreJob next) throws BackstayException, IOException {
    for (VmRestoreJob job : List.copyOf(jobs.values())) {
      boolean isRival = !job.phase().isTerminal() && job.preview().vm().equals(next.preview().vm());
      if (isRival
          && job.phase() == VmRestoreJob.Phase.PREPARED
          && job.request().volume().equals(next.request().volume())) cancel(job);
      else if (isRival)
        throw ErrorCode.IN_USE
            .exception("another restore of %s is in progress".formatted(job.preview().vm()))
            .next("wait for it; see: backstay run list --open");
      else if (job.phase().isTerminal()
          && job.since().plus(JOB_RETENTION).isBefore(context.env().now())) {
        Files.deleteIfExists(context.directory().resolve(job.files().id() + JOB));
        jobs.remove(job.files().id());
      }
    }
  }

  /** Whether a prepared job lets an archive write this volume to this path. */
  boolean isPreparedRestorePath(String volume, String path) {
    return jobs.values().stream()
        .filter(job -> job.phase() == VmRestoreJob.Phase.PREPARED && !job.request().start())
        .flatMap(job -> job.preview().disks().stream())
        .anyMatch(disk -> disk.volume().equals(volume) && disk.staging().equals(path));
  }

  Reply.VmRestoreProgress launch(String run)
      throws BackstayException, IOException, InterruptedException {
    String id = id(run);
    if (!jobs.containsKey(id))
      throw ErrorCode.UNKNOWN_OPERATION
          .exception("the storage server has no record of this restore")
          .next("start the restore again");
    if (jobs.get(id).phase() == VmRestoreJob.Phase.PREPARED) claim(id);
    VmRestoreJob job = jobs.get(id);
    if (job.failure().isPresent()) throw new BackstayException(job.failure().get());
    return progress(job);
  }

  /** The jobs that are past the phase PREPARED, and not over. */
  List<Reply.Vms.LaunchedVmRestore> activeJobs() {
    return tasks.keySet().stream()
        .map(jobs::get)
        .map(job ->
            new Reply.Vms.LaunchedVmRestore(
                job.request().volume(),
                job.preview().vm(),
                job.isRehearsal(),
                job.since(),
                job.isRehearsal()
                    ? 0
                    : job.preview().disks().stream()
                        .mapToLong(VmRestorePreview.Disk::sizeBytes)
                        .sum(),
                progress(job)))
        .toList();
  }

  private Reply.VmRestoreProgress progress(VmRestoreJob job) {
    Optional<VmRestoreTask> running = Optional.ofNullable(tasks.get(job.files().id()));
    return new Reply.VmRestoreProgress(
        job.request().start() && job.phase() != VmRestoreJob.Phase.DEFINING,
        job.phase() == VmRestoreJob.Phase.DONE,
        running.map(VmRestoreTask::bytesDone).orElse(0L),
        running.flatMap(VmRestoreTask::waitReason),
        job.rehearsal());
  }

  private void claim(String id) throws BackstayException, IOException, InterruptedException {
    VmRestoreJob job = jobs.get(id);
    if (job.request().purpose() == VmRestoreRequest.Purpose.ORIGINAL && !job.request().start())
      new VmRestorePlanner(context, job.request(), job.access(), id).requireStoppedOnOtherHosts();
    try (var _ = lock.acquire()) {
      if (jobs.get(id).phase() != VmRestoreJob.Phase.PREPARED) return;
      VmRestorePlanner.requireNoConflict(context.libvirt(), job, bundle(job));
      begin(save(job.withPhase(VmRestoreJob.Phase.DEFINING, context.env().now())));
    }
  }

  private void begin(VmRestoreJob job) {
    String id = job.files().id();
    VmRestoreTask restoreTask = new VmRestoreTask(context, this, job);
    tasks.put(id, restoreTask);
    restoreTask.start(() -> tasks.remove(id));
  }

  void abandon(String run) throws IOException {
    try (var _ = lock.acquire()) {
      VmRestoreJob job = jobs.get(id(run));
      if (job != null && job.phase() == VmRestoreJob.Phase.PREPARED) cancel(job);
      else Optional.ofNullable(tasks.get(id(run))).ifPresent(VmRestoreTask::cancel);
    }
  }

  private void cancel(VmRestoreJob job) throws IOException {
    job.files().deleteHidden();
    save(
        job.withFailure(
            ErrorInfo.of(ErrorCode.CANCELLED, "the restore was cancelled"), context.env().now()));
  }

  /**
   * The job is durable when this returns. The bundle holds secrets, so it goes when the job ends.
   */
  VmRestoreJob save(VmRestoreJob job) throws IOException {
    String id = job.files().id();
    AtomicFiles.replace(
        context.directory().resolve(id + JOB), Cbor.jsonMapper().writeValueAsBytes(job));
    jobs.put(id, job);
    if (job.phase().isTerminal()) Files.deleteIfExists(bundleFile(id));
    return job;
  }

  VmConfigBundle bundle(VmRestoreJob job) throws IOException {
    return VmConfigBundle.decode(Files.readAllBytes(bundleFile(job.files().id())));
  }

  private Path bundleFile(String id) {
    return context.directory().resolve(id + ".bundle");
  }

  /**
   * Serves borrowed disks on Unix sockets. Most servers never need it, so it starts on first use.
   */
  NbdServer nbdServer() {
    try (var _ = lock.acquire()) {
      if (nbdServer.isEmpty())
        nbdServer =
            Optional.of(new NbdServer(context.env(), NbdLimits.EXPORTS, new SimpleMeterRegistry()));
      return nbdServer.get();
    }
  }
}

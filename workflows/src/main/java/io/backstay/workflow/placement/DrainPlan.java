package io.backstay.workflow.placement;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.ShippingSettings;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The next step in moving a volume off a server. It is recomputed after each step, so a new run can
 * resume an interrupted drain.
 *
 * <p>No step deletes anything. The server keeps its copy, which is no longer updated.
 *
 * @param record the new record for {@link Step#LEAVE} and the backup steps; otherwise the current
 *     record
 * @param leaving the server being drained
 * @param to the archive that the step concerns; empty if none
 * @param proxies the volume's proxies after {@link Step#CHANGE_PROXIES}
 * @param provenBy archives that must receive all earlier writes before the record is changed
 */
public record DrainPlan(
    Head head,
    VolumeRecord record,
    String leaving,
    Step step,
    String to,
    List<String> proxies,
    List<String> provenBy)
    implements Plan {
  /** Each step is a separate run, except for WAIT, LEAVE and NOTHING. */
  public enum Step {
    /** The archive gets a copy, and receives the log from then on. */
    SYNCHRONIZE,
    REPLICATE,
    CHANGE_PRIMARY,
    CHANGE_PROXIES,
    /** A standby becomes the target. */
    SWITCH_TARGET,
    /** The server is unreachable and holds the only copy of some data. */
    WAIT,
    /**
     * The archive takes over without the unreachable server's data. The archive receives a new
     * image, or the changes since its own points.
     */
    FULL_BACKUP,
    HASH_BACKUP,
    LEAVE,
    NOTHING
  }

  public DrainPlan {
    proxies = List.copyOf(proxies);
    provenBy = List.copyOf(provenBy);
  }

  /**
   * @param to the server that takes over; empty to pick a server that the volume already uses
   * @param acceptGap whether to continue without data that only the drained server has
   */
  public record Request(String leaving, Optional<String> to, boolean acceptGap) {}

  /**
   * @param replies the volume's facts by server; empty for a server that does not know the volume
   * @throws BackstayException {@code wrong-state} if the volume cannot leave the server now, or
   *     {@code starting} if the decision has to wait
   */
  public static DrainPlan chooseNextStep(
      Head head,
      VolumeRecord record,
      Request request,
      Map<String, Optional<Reply.VolumeInfo>> replies)
      throws BackstayException {
    String server = request.leaving();
    StepSelector stepSelector = new StepSelector(head, record, request, replies);
    if (record.storages().contains(server)) return stepSelector.drainStorage();
    if (record.allArchives().contains(server)) return stepSelector.drainArchive();
    if (record.dependsOnServer(server)) return stepSelector.drainProxy();
    // An earlier run may have stopped before it notified the storage server.
    return stepSelector.isKnownToStorage()
        ? stepSelector.step(Step.NOTHING, "")
        : stepSelector.leave(record);
  }

  /** The refusal that ends the run when the wait times out. */
  public ErrorInfo onlyCopyError() {
    return stillNeededError(
        record,
        leaving,
        "%s has the only copy and does not answer".formatted(leaving),
        "restart %s, then rerun the command; if the server is permanently lost, add --accept-gap to make a new backup"
            .formatted(leaving));
  }

  private static ErrorInfo stillNeededError(
      VolumeRecord record, String leaving, String found, String next) {
    return ErrorInfo.of(
            ErrorCode.WRONG_STATE, "%s still needs %s".formatted(record.volume(), leaving))
        .attempted("move %s off %s".formatted(record.volume(), leaving))
        .found(found)
        .next(next);
  }

  private record StepSelector(
      Head head,
      VolumeRecord record,
      Request request,
      Map<String, Optional<Reply.VolumeInfo>> replies) {
    private DrainPlan step(Step step, String to) {
      return new DrainPlan(head, record, request.leaving(), step, to, List.of(), List.of());
    }

    private DrainPlan leave(VolumeRecord next, String... provenBy) {
      return new DrainPlan(
          head, next, request.leaving(), Step.LEAVE, "", List.of(), List.of(provenBy));
    }

    private Optional<Reply.VolumeInfo> info(String server) {
      return replies.getOrDefault(server, Optional.empty());
    }

    private boolean isKnownToStorage() {
      return info(record.storage())
          .filter(info -> info.recordVersion() < record.version())
          .isEmpty();
    }

    /** Clients write directly to each storage server; only the user can disconnect them. */
    private DrainPlan drainStorage() throws BackstayException {
      String volume = record.volume();
      String leaving = request.leaving();
      if (record.findStandby(leaving).isPresent())
        throw error(
            leaving + " is a standby, and clients may still be writing to it",
            "disconnect the clients from %1$s, then run 'backstay volume standby remove %2$s --server %1$s'"
                .formatted(leaving, volume));
      Optional<String> standby =
          request
              .to()
              .or(() -> record.standbys().stream().map(StandbyServer::storage).findFirst())
              .filter(to -> record.findStandby(to).isPresent());
      if (standby.isPresent()) return step(Step.SWITCH_TARGET, standby.get());
      throw error(
          leaving + " serves the volume, which has no standby",
          record.kind() == VolumeKind.LOGGED
              ? "run 'backstay volume standby add %s --server STORAGE', have the clients write to both servers, then rerun the command"
                  .formatted(volume)
              : "restore the volume to a device on another storage server and add it there, then run 'backstay volume delete %s'"
                  .formatted(volume));
    }

    private DrainPlan drainArchive() throws BackstayException {
      String leaving = request.leaving();
      boolean isPrimary = record.primary().equals(leaving);
      // Without its source, a volume has no new log, and its copies can only be replicated.
      boolean isSourceLost =
          replies.containsKey(record.storage()) && info(record.storage()).isEmpty();
      boolean getsLog =
          record.streamsLogToArchive(leaving) && !(isSourceLost && request.acceptGap());
      String to = request.to().orElseGet(() -> otherCopy().orElse(leaving));
      if (to.equals(leaving))
        throw error(
            "no other archive has a copy or can receive one",
            "add an archive: backstay up --archives N");
      for (String archive : List.of(leaving, to))
        if (info(archive).isPresent()) info(archive).get().requireIndexed();
      boolean isReady = getsLog ? record.archives().contains(to) : hasAll(to);
      if (isReady && isPrimary) return step(Step.CHANGE_PRIMARY, to);
      // For a logged volume, a new point proves that the archive has everything. For a plain
      // volume, the newest points have already been compared.
      if (isReady) return getsLog ? leave(without(), to) : leave(without());
      Step copy = getsLog ? Step.SYNCHRONIZE : Step.REPLICATE;
      if (!isPrimary || replies.containsKey(leaving)) return step(copy, to);
      // The copy is taken from the primary archive, so another archive must become the primary
      // first.
      Optional<String> other =
          record.allArchives().stream().filter(replies::containsKey).findFirst();
      if (other.isPresent() && (!getsLog || record.archives().contains(other.get())))
        return step(Step.CHANGE_PRIMARY, other.get());
      if (!request.acceptGap()) return step(Step.WAIT, leaving);
      if (isSourceLost)
        throw error(
            "%s has the only copy, and %s has lost the volume, so no new backup can be made"
                .formatted(leaving, record.storage()),
            "restart %s, or restore the volume from a bucket; if all its data is lost, run 'backstay volume delete %s'"
                .formatted(leaving, record.volume()));
      Step backup = getsLog && other.isPresent() ? Step.HASH_BACKUP : Step.FULL_BACKUP;
      return takeOver(backup, other.orElse(to));
    }

    private DrainPlan takeOver(Step backup, String archive) {
      // Drop the lost server now, or the replication that follows the backup would wait for it.
      VolumeRecord next =
          record
              .withReplica(archive)
              .withPrimary(archive)
              .withoutServer(request.leaving())
              .withVersion(record.version() + 1);
      return new DrainPlan(head, next, request.leaving(), backup, archive, List.of(), List.of());
    }

    private VolumeRecord without() {
      return record.withoutServer(request.leaving());
    }

    /** Prefers an archive that receives the log. */
    private Optional<String> otherCopy() {
      return record.allArchivesExcept(request.leaving()).stream().findFirst();
    }

    /** Whether the archive has the drained archive's newest point, as far as is known. */
    private boolean hasAll(String archive) {
      String leaving = request.leaving();
      boolean isKnown =
          replies.containsKey(leaving)
              && info(leaving).filter(Reply.VolumeInfo::hasUnknownPoints).isEmpty();
      long least = isKnown ? newest(leaving) : 0;
      return record.allArchives().contains(archive)
          && info(archive).isPresent()
          && newest(archive) >= least;
    }

    private long newest(String archive) {
      return info(archive).flatMap(Reply.VolumeInfo::newestPoint).map(Point::gid).orElse(-1L);
    }

    private DrainPlan drainProxy() throws BackstayException {
      String leaving = request.leaving();
      ShippingSettings shipping = record.shipping().orElseThrow();
      if (shipping.proxies().contains(leaving)) {
        List<String> proxies =
            shipping.proxies().stream()
                .flatMap(proxyName ->
                    proxyName.equals(leaving) ? request.to().stream() : Stream.of(proxyName))
                .distinct()
                .toList();
        if (proxies.isEmpty())
          throw error("there is no other proxy", "add a proxy: backstay up --proxies N");
        return new DrainPlan(head, record, leaving, Step.CHANGE_PROXIES, "", proxies, List.of());
      }
      if (request.acceptGap()) return leave(without());
      requireNothingPending();
      return leave(without(), record.archives().toArray(String[]::new));
    }

    /**
     * If the proxy is unreachable, a new point at the archives is the proof that no diffs remain.
     */
    private void requireNothingPending() throws BackstayException {
      String proxy = request.leaving();
      Optional<Reply.SpoolInfo> spool = info(proxy).flatMap(Reply.VolumeInfo::spool);
      if (spool.filter(info -> info.diffs() > 0 || info.receivingSession().isPresent()).isEmpty())
        return;
      throw ErrorCode.STARTING
          .exception(
              "%s still has unsent diffs for %s (count: %d)"
                  .formatted(proxy, record.volume(), spool.get().diffs()))
          .next("Backstay will wait until the diffs reach the archives");
    }

    private BackstayException error(String found, String next) {
      return new BackstayException(stillNeededError(record, request.leaving(), found, next));
    }
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return leaving;
  }

  @Override
  public String description() {
    return switch (step) {
      case SYNCHRONIZE, REPLICATE -> "copy %s to %s".formatted(volume(), to);
      case CHANGE_PRIMARY -> "make %s the primary archive of %s".formatted(to, volume());
      case SWITCH_TARGET -> "make %s the target of %s".formatted(to, volume());
      case CHANGE_PROXIES ->
          "send the log of %s through %s".formatted(volume(), String.join(", ", proxies));
      case WAIT -> "wait for %s, which has the only copy of %s".formatted(leaving, volume());
      case FULL_BACKUP, HASH_BACKUP -> "back up %s to %s instead".formatted(volume(), to);
      case LEAVE -> "stop using %s for %s".formatted(leaving, volume());
      case NOTHING -> "%s does not need %s".formatted(volume(), leaving);
    };
  }
}

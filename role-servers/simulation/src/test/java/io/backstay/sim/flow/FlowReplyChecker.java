package io.backstay.sim.flow;

import io.backstay.model.ConcurrencyRules;
import io.backstay.model.OperationReport;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.RpcObserver;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Remembers the answers of servers and checks later ones against them: results, epochs and points
 * never disappear (invariants 3, 5, 8).
 */
final class FlowReplyChecker implements RpcObserver {
  private final LongSupplier nanos;
  private final Map<String, FlowVolumeModel> volumes = new TreeMap<>();
  private final Map<String, Long> epochs = new HashMap<>();
  private final Set<String> known = new HashSet<>();
  private final Map<String, String> ended = new HashMap<>();

  /** The acknowledged moment at the first request for each operation. */
  private final Map<String, Long> floors = new HashMap<>();

  private final List<InvariantViolation> violations = new ArrayList<>();
  private final Map<String, Integer> counts = new TreeMap<>();

  /** Whether an archive can read all of its files. */
  private final Predicate<String> seesAll;

  FlowReplyChecker(LongSupplier nanos, Predicate<String> seesAll) {
    this.nanos = nanos;
    this.seesAll = seesAll;
  }

  void add(FlowVolumeModel volume) {
    volumes.put(volume.name(), volume);
  }

  List<InvariantViolation> violations() {
    return violations;
  }

  Map<String, Integer> counts() {
    return counts;
  }

  /** Whether the archive may have lost the point. */
  boolean mayBeGone(String archive, FlowVolumeModel volume, long gid) {
    return volume.listings().mayBeGone(archive, gid) || !seesAll.test(archive);
  }

  void count(String what) {
    counts.merge(what, 1, Integer::sum);
  }

  private void recordViolation(String invariant, String message) {
    recordViolation(new InvariantViolation(invariant, message));
  }

  /** Records an error on a thread where an exception would be lost. */
  void recordViolation(InvariantViolation violation) {
    violations.add(violation);
  }

  @Override
  public PriorState onRequest(String server, Peer by, Command command) {
    if (command instanceof Command.StartOperation start) {
      FlowVolumeModel volume = volumes.get(start.volume());
      volume
          .copyAt(server)
          .ifPresent(copyModel ->
              floors.putIfAbsent(start.operation(), copyModel.history().acknowledgedMoment()));
      volume.listings().onRequest(server, start.work());
    }
    if (command instanceof Command.SetMergeProtection keep && !keep.kept())
      volumes.get(keep.volume()).issuerOf(keep.gid()).gidHistory().allowMerge(keep.gid());
    if (command instanceof Command.ListPoints list) {
      List<Long> listed = volumes.get(list.volume()).listings().cleanGids(server);
      return new PriorState(nanos.getAsLong(), 0, 0, false, listed);
    }
    long epoch =
        command instanceof Command.StartOperation start
            ? epochs.getOrDefault(server + " " + start.volume(), 0L)
            : 0;
    return new PriorState(nanos.getAsLong(), epoch, 0, false);
  }

  @Override
  public void onReply(String server, Peer to, Command command, PriorState priorState, Reply reply) {
    try {
      checkReply(server, to, command, priorState, reply);
    } catch (InvariantViolation e) {
      violations.add(e);
    }
  }

  private void checkReply(
      String server, Peer to, Command command, PriorState priorState, Reply reply) {
    switch (reply) {
      case Reply.Operation(OperationReport report) -> {
        if (command instanceof Command.StartOperation start) started(server, start, priorState);
        reported(server, report);
      }
      case Reply.Operations(List<OperationReport> reports) ->
          reports.forEach(report -> reported(server, report));
      case Reply.Points page -> {
        Command.ListPoints list = (Command.ListPoints) command;
        boolean all =
            list.fromGid() == 0 && list.newest() == 0 && !page.more() && seesAll.test(server);
        if (all)
          volumes
              .get(list.volume())
              .listings()
              .recordListing(server, priorState.points(), page.points());
      }
      case Reply.LogSessionNegotiated(int number, long firstGid) ->
          volumes
              .get(((Command.NegotiateLogSession) command).volume())
              .onSessionNegotiated(to.name(), number, firstGid);
      case Reply.SignedVolumeRecord(SignedContent signed) -> onRecordReported(signed);
      case Reply.CatalogRecords records -> records.volumeRecords().forEach(this::onRecordReported);
      case Reply.Refused refused -> count(refused.error().code().externalName());
      default -> {}
    }
  }

  private void onRecordReported(SignedContent signed) {
    VolumeRecord record = FlowWorkflowScripts.read(signed);
    volumes.get(record.volume()).onRecordReported(record);
  }

  private void started(String server, Command.StartOperation start, PriorState priorState) {
    boolean first = known.add(server + " " + start.operation());
    if (!ConcurrencyRules.needsReservation(start.work().kind())) return;
    if (first && start.epoch() < priorState.epoch())
      recordViolation(
          "8",
          "%s accepted %s with epoch %d after epoch %d"
              .formatted(server, start.operation(), start.epoch(), priorState.epoch()));
    epochs.merge(server + " " + start.volume(), start.epoch(), Math::max);
  }

  private void reported(String server, OperationReport report) {
    if (report.isRunning() || report.state() == OperationReport.State.PARKED) return;
    String key = server + " " + report.operation();
    String end =
        "%s %s %s"
            .formatted(
                report.state(),
                Cbor.hash(report.result()),
                report.error().map(r -> r.code().externalName()).orElse(""));
    String earlier = ended.putIfAbsent(key, end);
    if (earlier != null && !earlier.equals(end))
      recordViolation("5", "%s ended as %s and then as %s".formatted(key, earlier, end));
    if (earlier != null || report.result().isEmpty()) return;
    FlowVolumeModel volume = volumes.get(report.volume());
    long floor = floors.getOrDefault(report.operation(), 0L);
    switch (report.result().get()) {
      case WorkResult.SnapshotMade(var cut) ->
          volume.copyAt(server).orElseThrow().recordSnapshot(cut, floor);
      case WorkResult.BackedUp done ->
          volume.copyAt(server).orElseThrow().gidHistory().recordBackup(done.gid(), floor);
      default -> {}
    }
  }

  // ---- images being transferred

  @Override
  public PriorState onTransferOpened(String server, Message opening) {
    return opening instanceof Message.OpenImage open
        ? new PriorState(
            nanos.getAsLong(), epochs.getOrDefault(server + " " + open.volume(), 0L), 0, false)
        : new PriorState(nanos.getAsLong(), 0, 0, false);
  }

  @Override
  public void onImageResumed(
      String archive, Message.OpenImage open, PriorState priorState, Message.ImageResume resume) {
    if (resume.committed().isPresent()) {
      count("image committed before");
      return;
    }
    count(resume.offset() > 0 ? "image continued" : "image begun");
    if (open.isReplica()) return; // a replica needs no reservation
    if (open.epoch() < priorState.epoch())
      recordViolation(
          "8",
          "%s took an image of %s with epoch %d after epoch %d"
              .formatted(archive, open.volume(), open.epoch(), priorState.epoch()));
    epochs.merge(archive + " " + open.volume(), open.epoch(), Math::max);
  }

  @Override
  public void onImageDurable(String archive, Message.OpenImage open, long upTo) {}

  @Override
  public void onImageCommitted(
      String archive, Message.OpenImage open, Message.Committed committed) {}
}

package io.backstay.sim;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Remembers the answers of servers and checks later ones against them: points, epochs, results and
 * durable positions never disappear (invariants 5, 8, 9).
 */
final class ReplyChecker implements RpcObserver {
  private final LongSupplier nanos;
  private final Map<String, VolumeModel> volumes = new TreeMap<>();
  private final Map<String, JsonNode> ended = new HashMap<>();
  private final Map<String, Integer> counts = new TreeMap<>();
  private final List<InvariantViolation> violations = new ArrayList<>();
  private BiPredicate<String, String> committedCheck = (volume, operation) -> false;
  private Predicate<String> cancelledCheck = operation -> false;
  private long revision;

  ReplyChecker(LongSupplier nanos) {
    this.nanos = nanos;
  }

  VolumeModel add(SourceVolume source) {
    VolumeModel model = new VolumeModel(source);
    volumes.put(source.name(), model);
    return model;
  }

  Map<String, VolumeModel> volumes() {
    return volumes;
  }

  VolumeModel volume(String name) {
    return volumes.get(name);
  }

  /**
   * Sets the predicate for whether an operation's image is already a point, even if no answer was
   * sent.
   */
  void committedCheck(BiPredicate<String, String> test) {
    committedCheck = test;
  }

  /** Sets the predicate for whether an operation's run has ended because it was cancelled. */
  void cancelledCheck(Predicate<String> test) {
    cancelledCheck = test;
  }

  /** The wrong answers. */
  List<InvariantViolation> violations() {
    return violations;
  }

  private void violated(String invariant, String message) {
    violations.add(new InvariantViolation(invariant, message));
  }

  // ---- requests and answers

  @Override
  public PriorState onRequest(String server, Peer by, Command command) {
    if (command instanceof Command.StartOperation start) {
      VolumeModel volume = volumes.get(start.volume());
      volume.beganNanos().putIfAbsent(start.operation(), nanos.getAsLong());
      mayGo(volume, start);
      long epoch = volume.epochs().getOrDefault(server, 0L);
      return new PriorState(
          nanos.getAsLong(), epoch, revision, cancelledCheck.test(start.operation()));
    }
    if (command instanceof Command.ReserveVolume reserve) {
      TreeMap<Long, String> holders = new TreeMap<>(volumes.get(reserve.volume()).holders());
      return before(holders.isEmpty() ? 0 : holders.lastKey());
    }
    return before(0);
  }

  private PriorState before(long epoch) {
    return new PriorState(nanos.getAsLong(), epoch, revision, false);
  }

  /** After the request, a point may disappear at any time, whatever the answer is. */
  private static void mayGo(VolumeModel volume, Command.StartOperation start) {
    switch (start.work()) {
      case Work.DeletePoint delete -> volume.deletableGids().add(delete.gid());
      case Work.DeleteVolume deletion -> {
        volume.pendingDeletions().add(start.operation());
        volume.deletableGids().addAll(volume.points().keySet());
        volume.deletableGids().addAll(volume.reportedGids().keySet());
      }
      default -> {}
    }
  }

  @Override
  public void onReply(String server, Peer to, Command command, PriorState priorState, Reply reply) {
    switch (reply) {
      case Reply.Operation(OperationReport report) -> {
        if (command instanceof Command.StartOperation start) started(server, start, priorState);
        reported(server, report);
      }
      case Reply.Operations(List<OperationReport> reports) ->
          reports.forEach(report -> reported(server, report));
      case Reply.Points(List<Point> points, Boolean _, var _) -> {
        String volume = ((Command.ListPoints) command).volume();
        for (Point point : points) {
          if (!volumes.get(volume).reportedGids().containsKey(point.gid()))
            recordReportedGid(volume, point.gid(), "listed");
        }
      }
      case Reply.Reserved reserved ->
          reserved((Command.ReserveVolume) command, priorState, reserved);
      case Reply.CatalogRecords records -> {
        if (records.version().revision() < priorState.revision())
          violated(
              "5",
              "the catalog reported revision %d after %d"
                  .formatted(records.version().revision(), priorState.revision()));
        revision = Math.max(revision, records.version().revision());
      }
      case Reply.Refused refused -> count(refused.error().code().externalName());
      default -> {}
    }
  }

  void count(String what) {
    counts.merge(what, 1, Integer::sum);
  }

  /** Counts of refusals by code, and of the ways in which images and targets were resumed. */
  Map<String, Integer> counts() {
    return counts;
  }

  private void started(String server, Command.StartOperation start, PriorState priorState) {
    VolumeModel volume = volumes.get(start.volume());
    boolean first = volume.acceptedOperations().add(server + " " + start.operation());
    if (first && priorState.over())
      violated(
          "5",
          "%s began %s although its run was already cancelled"
              .formatted(server, start.operation()));
    if (start.work() instanceof Work.DeleteVolume) volume.claim(Optional.empty());
    if (!ConcurrencyRules.needsReservation(start.work().kind())) return;
    if (first && start.epoch() < priorState.epoch())
      violated(
          "8",
          "%s accepted %s with epoch %d after epoch %d"
              .formatted(server, start.operation(), start.epoch(), priorState.epoch()));
    volume.epochs().merge(server, start.epoch(), Math::max);
  }

  private void reported(String server, OperationReport report) {
    if (report.state() == OperationReport.State.RUNNING
        || report.state() == OperationReport.State.PARKED) return;
    volumes.get(report.volume()).pendingDeletions().remove(report.operation());
    String key = server + " " + report.operation();
    JsonNode end =
        Cbor.jsonMapper()
            .createObjectNode()
            .put("state", report.state().name())
            .putPOJO("result", Cbor.hash(report.result()))
            .put("refusal", report.error().map(r -> r.code().externalName()).orElse(""));
    JsonNode earlier = ended.putIfAbsent(key, end);
    if (earlier != null && !earlier.equals(end))
      violated("5", "%s ended as %s and then as %s".formatted(key, earlier, end));
    if (report.result().orElse(null) instanceof WorkResult.BackedUp done) {
      recordReportedGid(report.volume(), done.gid(), report.operation());
      counted(report, done);
    }
  }

  /** Checks that the byte counts are plausible. */
  private void counted(OperationReport report, WorkResult.BackedUp done) {
    long size = volumes.get(report.volume()).source().sizeBytes();
    boolean right =
        done.bytesRead() == size
            && done.bytesResent() <= done.bytesSent()
            && done.bytesSent() - done.bytesResent() <= size
            && done.startedAt() <= size;
    if (!right) violated("9", "counts of %s cannot be: %s".formatted(report.operation(), done));
  }

  private void recordReportedGid(String name, long gid, String operation) {
    VolumeModel volume = volumes.get(name);
    // A requested deletion may have removed the point, or may do so later.
    if (!volume.pendingDeletions().isEmpty()) volume.deletableGids().add(gid);
    String other = volume.reportedGids().put(gid, operation);
    if (other != null && !other.equals("listed") && !other.equals(operation))
      violated("3", "gid %d of %s was made by %s and by %s".formatted(gid, name, other, operation));
  }

  private void reserved(
      Command.ReserveVolume command, PriorState priorState, Reply.Reserved reply) {
    VolumeModel volume = volumes.get(command.volume());
    long epoch = reply.reservation().epoch();
    String holder = command.workflowId() + " " + command.originalRunId();
    String other = volume.holders().putIfAbsent(epoch, holder);
    if (other != null && !other.equals(holder))
      violated(
          "8",
          "epoch %d of %s was given to %s and to %s"
              .formatted(epoch, command.volume(), other, holder));
    if (other == null && epoch <= priorState.epoch())
      violated(
          "8",
          "epoch %d of %s was given after %d"
              .formatted(epoch, command.volume(), priorState.epoch()));
  }

  // ---- images being transferred

  @Override
  public PriorState onTransferOpened(String server, Message opening) {
    if (!(opening instanceof Message.OpenImage open)) return before(0);
    return before(volumes.get(open.volume()).epochs().getOrDefault(server, 0L));
  }

  /**
   * Data may be combined only if it comes from the same state of the source or, without evidence,
   * from the same run.
   */
  private static String key(Message.OpenImage open) {
    return open.stamp().isKnown() ? open.stamp().evidence() : open.operation();
  }

  @Override
  public void onImageResumed(
      String archive, Message.OpenImage open, PriorState priorState, Message.ImageResume resume) {
    VolumeModel volume = volumes.get(open.volume());
    if (resume.committed().isPresent()) {
      count("image committed before");
      recordReportedGid(open.volume(), resume.committed().get().gid(), open.operation());
      volume.claim(Optional.empty());
      return;
    }
    if (open.epoch() < priorState.epoch())
      violated(
          "8",
          "%s took an image of %s with epoch %d after epoch %d"
              .formatted(archive, open.volume(), open.epoch(), priorState.epoch()));
    volume.epochs().merge(archive, open.epoch(), Math::max);
    count(resume.offset() > 0 ? "image continued" : "image begun");
    long claimed =
        volume
            .claim()
            .filter(durablePosition -> durablePosition.key().equals(key(open)))
            .filter(
                durablePosition -> !committedCheck.test(open.volume(), durablePosition.operation()))
            .map(VolumeModel.DurablePosition::upTo)
            .orElse(0L);
    if (resume.offset() < claimed)
      violated(
          "9",
          "%s continues at %d for %s, but reported %d as durable"
              .formatted(archive, resume.offset(), open.operation(), claimed));
    volume.claim(
        Optional.of(new VolumeModel.DurablePosition(key(open), open.operation(), resume.offset())));
  }

  @Override
  public void onImageDurable(String archive, Message.OpenImage open, long upTo) {
    VolumeModel volume = volumes.get(open.volume());
    volume.claim(Optional.of(new VolumeModel.DurablePosition(key(open), open.operation(), upTo)));
  }

  @Override
  public void onImageCommitted(
      String archive, Message.OpenImage open, Message.Committed committed) {
    VolumeModel volume = volumes.get(open.volume());
    volume.claim(Optional.empty());
    recordReportedGid(open.volume(), committed.gid(), open.operation());
    long epoch = volume.epochs().getOrDefault(archive, 0L);
    if (open.epoch() < epoch)
      violated(
          "8",
          "%s committed gid %d of %s for %s with epoch %d after epoch %d"
              .formatted(
                  archive, committed.gid(), open.volume(), open.operation(), open.epoch(), epoch));
  }
}

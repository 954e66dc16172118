package io.backstay.storage;

import io.backstay.model.LogPlan;
import io.backstay.model.ProtectionRecord;
import io.backstay.space.Forecast;
import io.backstay.storage.log.LogHistory;
import io.backstay.storage.log.LogPosition;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Reply;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A logged volume that is being served, and the thread that sends its log.
 *
 * @param compared hashes the volume while clients use it
 * @param exposedUntil see {@link DirectWriteDetector}
 * @param sending the sender's thread
 */
record ServedVolume(
    LoggedVolume volume,
    ComparedVolume compared,
    String nbdUri,
    Optional<Instant> exposedUntil,
    Forecast forecast,
    WlogSender sender,
    Thread sending) {

  /** Applies the settings of a record that is already durable. */
  void follow(ProtectionRecord record) {
    LogPlan plan = record.log().orElseThrow();
    volume.keepLog(plan.cutInterval(), plan.onFull());
    sender.kick();
  }

  void stop(LoggedVolume.Ending ending) throws IOException, InterruptedException {
    sender.stop();
    sending.join();
    volume.stop(ending);
  }

  void sample(long nowNanos) {
    LogPosition position = volume.position();
    forecast.sample(
        position.latest() * LogLayout.LOG_BLOCK, position.oldest() * LogLayout.LOG_BLOCK, nowNanos);
  }

  /** Whether the log cannot be released because no proxy accepts it. */
  private boolean isStuck() {
    return sender.facts().flatMap(Reply.ShippingFacts::failingSince).isPresent();
  }

  Reply.LogFacts facts(List<String> clients, Optional<String> hideFailure) {
    LogPosition position = volume.position();
    LogHistory history = volume.history();
    long used = (position.latest() - position.oldest()) * LogLayout.LOG_BLOCK;
    long capacity = position.capacityBlocks() * LogLayout.LOG_BLOCK;
    return new Reply.LogFacts(
        nbdUri,
        used,
        capacity,
        forecast.bytesPerSecond(),
        (position.latest() - position.durable()) * LogLayout.LOG_BLOCK,
        (position.latest() - position.written()) * LogLayout.LOG_BLOCK,
        history.isProtected()
            ? Forecast.secondsToFull(capacity - used, forecast.growth(isStuck()))
            : Optional.empty(),
        history.session().number(),
        history.isProtected(),
        history.givenUp().map(LogHistory.GivenUp::time),
        history.cutCount(),
        history.cuts().isEmpty() ? Optional.empty() : Optional.of(history.cuts().getLast()),
        sender.facts(),
        history.session().firstGid(),
        history.givenUp().map(LogHistory.GivenUp::sentUpTo),
        clients,
        history.rolledBack(),
        exposedUntil,
        hideFailure);
  }
}

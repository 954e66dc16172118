package io.backstay.storage;

import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.space.FillForecast;
import io.backstay.storage.log.LogSessionStatus;
import io.backstay.storage.log.LogWatermarks;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Reply;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** A logged volume that is being served, and the thread that sends its log. */
final class ServedVolume {
  private final LoggedVolume volume;
  private final LiveVolumeHasher hasher;
  private final String nbdUri;
  private final Optional<Instant> exposedUntil;
  private final FillForecast forecast;
  private final WlogSender sender;
  private final Thread senderThread;

  /**
   * @param hasher hashes the volume while clients use it
   * @param exposedUntil see {@link UnloggedWriteDetector}
   * @param senderThread the sender's thread
   */
  ServedVolume(
      LoggedVolume volume,
      LiveVolumeHasher hasher,
      String nbdUri,
      Optional<Instant> exposedUntil,
      FillForecast forecast,
      WlogSender sender,
      Thread senderThread) {
    this.volume = volume;
    this.hasher = hasher;
    this.nbdUri = nbdUri;
    this.exposedUntil = exposedUntil;
    this.forecast = forecast;
    this.sender = sender;
    this.senderThread = senderThread;
  }

  LoggedVolume volume() {
    return volume;
  }

  LiveVolumeHasher hasher() {
    return hasher;
  }

  WlogSender sender() {
    return sender;
  }

  /** Applies the settings of a record that is already durable. */
  void applyRecord(VolumeRecord record) {
    WriteLogConfig plan = record.log().orElseThrow();
    volume.updateLogSettings(plan.cutInterval(), plan.onFull());
    sender.kick();
  }

  void stop(LoggedVolume.BeforeCloseAction closeAction) throws IOException, InterruptedException {
    sender.stop();
    senderThread.join();
    volume.stop(closeAction);
  }

  void sampleGrowth(long nowNanos) {
    LogWatermarks position = volume.logWatermarks();
    forecast.addSample(
        position.latest() * LogLayout.LOG_BLOCK, position.oldest() * LogLayout.LOG_BLOCK, nowNanos);
  }

  /** Whether the log cannot be released because no proxy accepts it. */
  private boolean isStuck() {
    return sender.shippingInfo().flatMap(Reply.ShippingInfo::failingSince).isPresent();
  }

  Reply.LogInfo logInfo(List<String> clients, Optional<String> hideFailure) {
    LogWatermarks position = volume.logWatermarks();
    LogSessionStatus history = volume.sessionStatus();
    long used = (position.latest() - position.oldest()) * LogLayout.LOG_BLOCK;
    long capacity = position.capacityBlocks() * LogLayout.LOG_BLOCK;
    return new Reply.LogInfo(
        nbdUri,
        used,
        capacity,
        forecast.inflowRate(),
        (position.latest() - position.durable()) * LogLayout.LOG_BLOCK,
        (position.latest() - position.written()) * LogLayout.LOG_BLOCK,
        history.isRetainingLog()
            ? FillForecast.secondsToFull(capacity - used, forecast.growthRate(isStuck()))
            : Optional.empty(),
        history.session().number(),
        history.isRetainingLog(),
        history.discarded().map(LogSessionStatus.DiscardedLog::time),
        history.cutCount(),
        history.cuts().isEmpty() ? Optional.empty() : Optional.of(history.cuts().getLast()),
        sender.shippingInfo(),
        history.session().firstGid(),
        history.discarded().map(LogSessionStatus.DiscardedLog::sentUpTo),
        clients,
        history.rollbackDescription(),
        exposedUntil,
        hideFailure);
  }
}

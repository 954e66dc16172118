package io.backstay.activity;

import io.backstay.model.ErrorCode;
import io.backstay.model.Reservation;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link ReservationActivities} with commands to the catalog. */
public final class ReservationActivitiesImpl implements ReservationActivities {
  private static final Logger LOG = LoggerFactory.getLogger(ReservationActivitiesImpl.class);

  private final ActivityRpcClient calls;
  private final RunLiveness liveness;

  public ReservationActivitiesImpl(ActivityRpcClient calls, RunLiveness liveness) {
    this.calls = calls;
    this.liveness = liveness;
  }

  @Override
  public Reservation reserve(ReservationRequest request) {
    if (request.operation().needsVolumeRecord()) calls.lookUpVolume(request.volume());
    Optional<Long> supersedes = Optional.empty();
    // Retry until the reservation is granted. Each refusal names a new holder to take over from.
    while (true) {
      Reply reply = calls.callAllowingErrorReply(ServerRpc.CATALOG, command(request, supersedes));
      if (reply instanceof Reply.Reserved reserved) return reserved.reservation();
      supersedes = Optional.of(supersedeHolder(request, reply).epoch());
    }
  }

  private static Command.ReserveVolume command(
      ReservationRequest request, Optional<Long> supersedes) {
    return new Command.ReserveVolume(
        request.volume(),
        request.operation(),
        request.workflowId(),
        request.originalRunId(),
        request.inputHash(),
        supersedes);
  }

  /**
   * Returns the holder if its run has finished, or is the requesting run. Fails if another run is
   * open, or on any other reply.
   */
  private Reservation supersedeHolder(ReservationRequest request, Reply reply) {
    if (!(reply instanceof Reply.Refused refused)) {
      throw new IllegalStateException("unexpected reply to a reservation request: " + reply);
    }
    boolean conflict = refused.error().code() == ErrorCode.ALREADY_RUNNING;
    if (!conflict || refused.holder().isEmpty()) {
      throw ActivityRpcClient.toFailure(refused);
    }
    Reservation holder = refused.holder().get();
    // A run that was started again may still hold the reservation of a later step.
    if (holder.originalRunId().equals(request.originalRunId())) return holder;
    if (liveness.isOpen(holder.workflowId(), holder.originalRunId()))
      throw ActivityRpcClient.toFailure(refused);
    LOG.warn(
        "{} is reserved by {} (run {}, epoch {}), which has ended; taking over the reservation",
        holder.volume(),
        holder.workflowId(),
        holder.originalRunId(),
        holder.epoch());
    return holder;
  }

  @Override
  public void release(String volume, long epoch) {
    calls.call(ServerRpc.CATALOG, new Command.ReleaseReservation(volume, epoch), Reply.Done.class);
  }

  @Override
  public void endRun(String originalRunId) {
    calls.call(ServerRpc.CATALOG, new Command.EndRun(originalRunId), Reply.Done.class);
  }

  @Override
  public SignedContent writeVolumeRecord(long epoch, VolumeRecord record) {
    return calls
        .call(
            ServerRpc.CATALOG,
            new Command.WriteVolumeRecord(epoch, record),
            Reply.SignedVolumeRecord.class)
        .record();
  }

  @Override
  public SignedContent adopt(VolumeRecord record, long epoch) {

    // An earlier attempt may have written the record, or the volume was only partly deleted.
    for (SignedContent known :
        calls
            .call(ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class)
            .volumeRecords()) {
      VolumeRecord volumeRecord = ActivityRpcClient.readVolume(known);
      if (volumeRecord.volume().equals(record.volume())
          && volumeRecord.createdVersion().equals(record.createdVersion())) return known;
    }
    return calls
        .call(
            ServerRpc.CATALOG,
            new Command.AdoptVolume(record, epoch),
            Reply.SignedVolumeRecord.class)
        .record();
  }

  @Override
  public void removeVolumeRecord(long epoch, String volume) {
    calls.call(ServerRpc.CATALOG, new Command.RemoveVolumeRecord(epoch, volume), Reply.Done.class);
  }
}

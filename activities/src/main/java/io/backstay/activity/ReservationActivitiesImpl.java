package io.backstay.activity;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.Reservation;
import io.backstay.model.Signed;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link ReservationActivities} with commands to the catalog. */
public final class ReservationActivitiesImpl implements ReservationActivities {
  private static final Logger LOG = LoggerFactory.getLogger(ReservationActivitiesImpl.class);

  /**
   * Limits immediate attempts when other runs reserve the volume first. After that, Temporal
   * retries the activity.
   */
  private static final int TURNS_MAX = 3;

  private final ServerCalls calls;
  private final Holders holders;

  public ReservationActivitiesImpl(ServerCalls calls, Holders holders) {
    this.calls = calls;
    this.holders = holders;
  }

  @Override
  public Reservation reserve(Request request) {
    if (request.operation().needsRecord()) calls.volume(request.volume());
    Optional<Long> supersedes = Optional.empty();
    for (int turn = 1; ; turn++) {
      Reply reply = calls.asked(Servers.CATALOG, command(request, supersedes));
      if (reply instanceof Reply.Reserved reserved) return reserved.reservation();
      supersedes = Optional.of(overHolder(request, reply, turn).epoch());
    }
  }

  private static Command.Reserve command(Request request, Optional<Long> supersedes) {
    return new Command.Reserve(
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
  private Reservation overHolder(Request request, Reply reply, int turn) {
    if (!(reply instanceof Reply.Refused refused)) {
      throw new IllegalStateException("unexpected reply to a reservation request: " + reply);
    }
    boolean conflict = refused.refusal().code() == RefusalCode.ALREADY_RUNNING;
    if (!conflict || refused.holder().isEmpty() || turn == TURNS_MAX) {
      throw ServerCalls.failure(refused);
    }
    Reservation holder = refused.holder().get();
    // A run that was started again may still hold the reservation of a later step (rule C1).
    if (holder.originalRunId().equals(request.originalRunId())) return holder;
    if (holders.isOpen(holder.workflowId(), holder.originalRunId()))
      throw ServerCalls.failure(refused);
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
    calls.ask(Servers.CATALOG, new Command.Release(volume, epoch), Reply.Done.class);
  }

  @Override
  public void endRun(String originalRunId) {
    calls.ask(Servers.CATALOG, new Command.EndRun(originalRunId), Reply.Done.class);
  }

  @Override
  public Signed writeProtection(long epoch, ProtectionRecord record) {
    return calls
        .ask(Servers.CATALOG, new Command.WriteProtection(epoch, record), Reply.SignedRecord.class)
        .record();
  }

  @Override
  public Signed adopt(ProtectionRecord record, long epoch) {

    // An earlier attempt may have written the record, or the volume was only partly cleared.
    for (Signed known :
        calls
            .ask(Servers.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class)
            .protections()) {
      ProtectionRecord protectionRecord = ServerCalls.read(known);
      if (protectionRecord.volume().equals(record.volume())
          && protectionRecord.born().equals(record.born())) return known;
    }
    return calls
        .ask(Servers.CATALOG, new Command.AdoptVolume(record, epoch), Reply.SignedRecord.class)
        .record();
  }

  @Override
  public void removeProtection(long epoch, String volume) {
    calls.ask(Servers.CATALOG, new Command.RemoveProtection(epoch, volume), Reply.Done.class);
  }
}

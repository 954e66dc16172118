package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ScheduleRecord;
import io.backstay.platform.Env;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.temporal.api.schedule.v1.Schedule;
import io.temporal.api.workflowservice.v1.DescribeScheduleResponse;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the schedules in Temporal in sync with the catalog, so they are restored if Temporal loses
 * its database.
 */
public final class ScheduleReconciler {
  private static final Logger LOG = LoggerFactory.getLogger(ScheduleReconciler.class);

  private final CatalogScheduleStore catalog;
  private final TemporalScheduleStore temporal;
  private final Env env;

  ScheduleReconciler(CatalogScheduleStore catalog, TemporalScheduleStore temporal, Env env) {
    this.catalog = catalog;
    this.temporal = temporal;
    this.env = env;
  }

  TemporalScheduleStore temporalStore() {
    return temporal;
  }

  /**
   * Synchronizes the schedules in Temporal with the catalog. Changes made directly in Temporal are
   * reverted, except for a pause, which is copied to the catalog.
   */
  public void reconcile() throws BackstayException, IOException, InterruptedException {
    // Read Temporal before the catalog, so that a newly added schedule is not mistaken for a
    // removed one.
    Set<String> others = temporal.listOwned();
    Reply.Schedules all = catalog.list();
    for (ScheduleRecord record : all.schedules()) {
      others.remove(record.name());
      try {
        reconcile(record, Optional.ofNullable(all.began().get(record.name())));
      } catch (BackstayException | IllegalArgumentException e) {
        LOG.warn(
            "schedule {} could not be updated from the catalog: {}", record.name(), e.getMessage());
      }
    }
    for (String other : others) if (temporal.find(other).isPresent()) temporal.remove(other);
  }

  /** Removes the schedules from Temporal. The catalog keeps them. */
  public void removeFromTemporal() throws BackstayException, IOException, InterruptedException {
    Set<String> names = temporal.listOwned();
    for (ScheduleRecord record : catalog.all())
      names.add(record.name()); // Temporal lists new schedules with a delay.
    for (String name : names)
      if (temporal.find(name).filter(temporal::isOwned).isPresent()) temporal.remove(name);
  }

  private void reconcile(ScheduleRecord record, Optional<Instant> began)
      throws BackstayException, IOException, InterruptedException {
    Optional<DescribeScheduleResponse> found = temporal.find(record.name());
    if (found.isEmpty()) {
      create(record, began);
      return;
    }
    if (!temporal.isOwned(found.get())) {
      LOG.warn("schedule {} was recreated directly in Temporal; replacing it", record.name());
      temporal.remove(record.name());
      temporal.create(record, Optional.empty());
      return;
    }
    Schedule there = found.get().getSchedule();
    boolean isNewest = ScheduleConverter.recordVersion(there) == record.version();
    boolean isPaused = there.getState().getPaused();
    if (isNewest && isPaused != record.paused()) {
      LOG.info("schedule {} was {} in Temporal", record.name(), isPaused ? "paused" : "resumed");
      temporal.update(catalog.writeIfVersionMatches(record.withPaused(isPaused, env.now())));
    } else if (!ScheduleConverter.isEquivalent(there, record) || isPaused != record.paused()) {
      if (isNewest || ScheduleConverter.recordVersion(there) == 0)
        LOG.warn("schedule {} was changed in Temporal; reverting the change", record.name());
      temporal.update(record);
    }
  }

  private void create(ScheduleRecord record, Optional<Instant> began)
      throws BackstayException, UnreachableException {
    Instant asked = env.now();
    temporal.create(record, ScheduleTimeConverter.missedPeriod(record, began, asked));
    LOG.info("schedule {} was added to Temporal", record.name());

    // Temporal may take seconds to activate a new schedule, and skips any run that is due in that
    // time. The query below blocks until the schedule is active, so we can backfill such a run.
    temporal.find(record.name());
    Optional<ScheduleTimeConverter.BackfillPeriod> skipped =
        ScheduleTimeConverter.backfillPeriod(record, asked, env.now());
    if (skipped.isPresent())
      temporal.backfill(record.name(), skipped.get().from(), skipped.get().to());
  }

  /**
   * @throws BackstayException {@code already-exists} if someone created a schedule of that name in
   *     Temporal
   */
  public void requireUnusedName(String name) throws BackstayException, UnreachableException {
    Optional<DescribeScheduleResponse> found = temporal.find(name);
    if (found.isEmpty() || temporal.isOwned(found.get())) return;
    throw ErrorCode.ALREADY_EXISTS
        .exception("Temporal already has a schedule with this name, and Backstay did not create it")
        .attempted("add schedule " + name)
        .next(
            "choose another name, or delete the existing schedule: backstay temporal"
                + " schedule delete --schedule-id "
                + name);
  }

  /** The state of the schedule in Temporal; empty if Temporal does not have it. */
  public Optional<TemporalScheduleStore.ScheduleStatus> findState(String name)
      throws BackstayException, UnreachableException {
    return temporal.find(name).map(TemporalScheduleStore::toState);
  }

  /** Starts a round now. */
  public void trigger(String name) throws BackstayException, UnreachableException {
    temporal.trigger(name);
  }

  /** Executes, one at a time, the runs that would have started in the given period. */
  public void backfill(String name, Instant from, Instant to)
      throws BackstayException, UnreachableException {
    temporal.backfill(name, from, to);
  }
}

package io.backstay.client.schedule;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.client.connection.BucketCalls;
import io.backstay.client.connection.Connection;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.client.point.ArchivePoints;
import io.backstay.client.point.RemovalPreview;
import io.backstay.client.run.Completed;
import io.backstay.client.run.Follower;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunHandle;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.BucketChoice;
import io.backstay.policy.RetentionSchedules;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.worker.CatalogSchedules;
import io.backstay.workflow.retention.RetainWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflow;
import io.backstay.workflow.retention.SharedRetentions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Retention policies: which points an archive keeps. Each copy of a volume has its own policy. An
 * {@code archive} parameter is the name of an archive or a bucket, or null for the volume's primary
 * archive.
 */
public final class RetentionClient {
  private final Connection connection;
  private final Servers servers;

  public RetentionClient(Connection connection) {
    this.connection = connection;
    this.servers = connection.servers();
  }

  /**
   * @param retention empty if the archive is unreachable
   */
  public record Copy(String volume, String archive, Optional<CopyRetention> retention) {}

  /** Returns the policy for every copy of these volumes. Unknown names are skipped. */
  public List<Copy> describe(Collection<String> volumes)
      throws RefusedException, IOException, InterruptedException {
    List<ProtectionRecord> records =
        volumes.stream().map(servers.catalog().volumes()::get).filter(Objects::nonNull).toList();
    RetentionSurvey survey = RetentionSurvey.of(servers, connection.time(), records);
    List<Copy> copies = new ArrayList<>();
    for (ProtectionRecord record : records)
      for (String archive : record.copies())
        copies.add(new Copy(record.volume(), archive, survey.at(record, archive)));
    return copies;
  }

  /**
   * What the current policy would remove now.
   *
   * @param listFrom gid at which the preview rows start
   */
  public RemovalPreview preview(String volume, String archive, long listFrom)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    String at = archive(record, archive);
    Optional<RetentionPolicy> shared =
        SharedRetentions.policy(new CatalogSchedules(servers).all(), record, at);
    return preview(
        record, at, new Command.PlanRetention(volume, Optional.empty(), shared, listFrom));
  }

  /** What the given policy would remove now. */
  public RemovalPreview preview(
      String volume, String archive, RetentionPolicy policy, long listFrom)
      throws RefusedException, IOException, InterruptedException {
    var plan = new Command.PlanRetention(volume, Optional.of(policy), Optional.empty(), listFrom);
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    return preview(record, archive(record, archive), plan);
  }

  private RemovalPreview preview(ProtectionRecord record, String copy, Command.PlanRetention plan)
      throws RefusedException, IOException, InterruptedException {
    if (record.copies().contains(copy))
      return RemovalPreview.ask(servers, record.volume(), copy, plan);
    var fates =
        servers.ask(
            actingFor(copy, record),
            new BucketCommand.PlanBucketRetention(copy, plan),
            Reply.Fates.class);
    return new RemovalPreview(record.volume(), copy, fates.summary());
  }

  private String actingFor(String bucket, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    return new BucketCalls(servers)
        .choice(new Command.ListVolumes(record.volume()))
        .forVolume(bucket, record);
  }

  /** Removes the points that the current policy does not keep. */
  public RunHandle<RetainWorkflow.Result> apply(String volume, String archive)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    Optional<String> shared =
        SharedRetentions.grant(
            new CatalogSchedules(servers).all(), record, archive(record, archive));
    return new RunClient(connection)
        .start(new RetainWorkflow.Input(volume, archive, shared.orElse(null)));
  }

  /** A policy that the archive has stored. In JSON, both parts are flattened into one object. */
  public record Stored(
      @JsonUnwrapped Completed<SetRetentionWorkflow.Result> run,
      @JsonUnwrapped RetentionOutcome outcome) {}

  /**
   * Stores a policy, and makes sure that a schedule applies it every day.
   *
   * @param policy empty to keep all points
   */
  public Stored set(
      String volume,
      String archive,
      Optional<RetentionPolicy> policy,
      long listFrom,
      Follower follower)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    String at = archive(record, archive);
    Optional<RemovalPreview> preview = Optional.empty();
    if (policy.isPresent()) {
      preview = Optional.of(preview(volume, at, policy.get(), listFrom));
      // Create the schedule first, so that an interrupted call never leaves a policy without a
      // schedule.
      if (addSchedule(new CatalogSchedules(servers), record, at))
        connection.runs().schedules(servers).reconcile();
    }
    var run =
        follower.follow(
            new RunClient(connection)
                .start(new SetRetentionWorkflow.Input(volume, at, policy.orElse(null))));
    RetentionSurvey survey = RetentionSurvey.of(servers, connection.time(), List.of(record));
    return new Stored(
        run, RetentionOutcome.of(survey, record, at, preview, connection.time().now()));
  }

  private String archive(ProtectionRecord record, String named)
      throws RefusedException, IOException, InterruptedException {
    if (!BucketChoice.mayBeBucket(servers.catalog(), named))
      return ArchivePoints.of(servers, record, named).archive();
    actingFor(named, record); // Refuses an unknown name.
    return named;
  }

  /** Returns false if the copy already has a schedule. */
  private boolean addSchedule(CatalogSchedules catalog, ProtectionRecord record, String at)
      throws RefusedException, IOException, InterruptedException {
    List<ScheduleRecord> schedules = catalog.all();
    if (new RetentionSchedules(schedules).forNewPolicy(record, at).isPresent()) return false;
    try {
      catalog.write(RetentionSchedules.newAutomatic(at, schedules, connection.time().now()));
      return true;
    } catch (RefusedException e) {
      // A concurrent 'retention set' has just added the schedule.
      if (e.refusal().code() == RefusalCode.VERSION_CONFLICT) return false;
      throw e;
    }
  }
}

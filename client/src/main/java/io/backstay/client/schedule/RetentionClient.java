package io.backstay.client.schedule;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.client.connection.BucketRpcClient;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.point.PointBrowser;
import io.backstay.client.point.RemovalPreview;
import io.backstay.client.run.CompletedRun;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunHandle;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.SharedRetentionLookup;
import io.backstay.worker.CatalogScheduleStore;
import io.backstay.workflow.retention.RetainWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflow;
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
  private final ClientConnection connection;
  private final ServerRpc servers;

  public RetentionClient(ClientConnection connection) {
    this.connection = connection;
    this.servers = connection.serverRpc();
  }

  /**
   * @param retention empty if the archive is unreachable
   */
  public record CopyRetentionEntry(
      String volume, String archive, Optional<CopyRetention> retention) {}

  /** Returns the policy for every copy of these volumes. Unknown names are skipped. */
  public List<CopyRetentionEntry> listPolicies(Collection<String> volumes)
      throws BackstayException, IOException, InterruptedException {
    List<VolumeRecord> records =
        volumes.stream()
            .map(servers.fetchCatalog().volumes()::get)
            .filter(Objects::nonNull)
            .toList();
    RetentionSurvey survey = RetentionSurvey.fetch(servers, connection.env(), records);
    List<CopyRetentionEntry> copies = new ArrayList<>();
    for (VolumeRecord record : records)
      for (String archive : record.allArchives())
        copies.add(
            new CopyRetentionEntry(
                record.volume(), archive, survey.retentionAtArchive(record, archive)));
    return copies;
  }

  /**
   * What the current policy would remove now.
   *
   * @param listFrom gid at which the preview rows start
   */
  public RemovalPreview preview(String volume, String archive, long listFrom)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    String at = archive(record, archive);
    Optional<RetentionPolicy> shared =
        SharedRetentionLookup.findPolicy(new CatalogScheduleStore(servers).all(), record, at);
    return preview(
        record, at, new Command.PreviewRetention(volume, Optional.empty(), shared, listFrom));
  }

  /** What the given policy would remove now. */
  public RemovalPreview preview(
      String volume, String archive, RetentionPolicy policy, long listFrom)
      throws BackstayException, IOException, InterruptedException {
    var plan =
        new Command.PreviewRetention(volume, Optional.of(policy), Optional.empty(), listFrom);
    VolumeRecord record = VolumeLookup.require(servers, volume);
    return preview(record, archive(record, archive), plan);
  }

  private RemovalPreview preview(VolumeRecord record, String copy, Command.PreviewRetention plan)
      throws BackstayException, IOException, InterruptedException {
    if (record.allArchives().contains(copy))
      return RemovalPreview.query(servers, record.volume(), copy, plan);
    var decisionList =
        servers.query(
            responsibleArchive(copy, record),
            new BucketCommand.PreviewBucketRetention(copy, plan),
            Reply.RemovalDecisionList.class);
    return new RemovalPreview(record.volume(), copy, decisionList.summary());
  }

  private String responsibleArchive(String bucket, VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    return new BucketRpcClient(servers)
        .queryBuckets(new Command.ListVolumes(record.volume()))
        .archiveForVolume(bucket, record);
  }

  /** Removes the points that the current policy does not keep. */
  public RunHandle<RetainWorkflow.Result> startPruning(String volume, String archive)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    Optional<String> shared =
        SharedRetentionLookup.findSignedPolicy(
            new CatalogScheduleStore(servers).all(), record, archive(record, archive));
    return new RunClient(connection)
        .start(new RetainWorkflow.Input(volume, archive, shared.orElse(null)));
  }

  /** A policy that the archive has stored. In JSON, both parts are flattened into one object. */
  public record SetPolicyResult(
      @JsonUnwrapped CompletedRun<SetRetentionWorkflow.Result> run,
      @JsonUnwrapped RetentionChangeReport outcome) {}

  /**
   * Stores a policy, and makes sure that a schedule applies it every day.
   *
   * @param policy empty to keep all points
   */
  public SetPolicyResult setPolicy(
      String volume,
      String archive,
      Optional<RetentionPolicy> policy,
      long listFrom,
      RunAwaiter runAwaiter)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    String at = archive(record, archive);
    Optional<RemovalPreview> preview = Optional.empty();
    if (policy.isPresent()) {
      preview = Optional.of(preview(volume, at, policy.get(), listFrom));
      ensureSchedule(record, at);
    }
    var run =
        runAwaiter.follow(
            new RunClient(connection)
                .start(new SetRetentionWorkflow.Input(volume, at, policy.orElse(null))));
    RetentionSurvey survey = RetentionSurvey.fetch(servers, connection.env(), List.of(record));
    return new SetPolicyResult(
        run, RetentionChangeReport.of(survey, record, at, preview, connection.env().now()));
  }

  /**
   * Like {@link #setPolicy}, for automation: retention that a ransomware alert has suspended stays
   * suspended.
   */
  public RunHandle<SetRetentionWorkflow.Result> startSettingPolicy(
      String volume, String archive, Optional<RetentionPolicy> policy)
      throws BackstayException, IOException, InterruptedException {
    if (policy.isPresent()) ensureSchedule(VolumeLookup.require(servers, volume), archive);
    return new RunClient(connection)
        .start(new SetRetentionWorkflow.Input(volume, archive, policy.orElse(null), true));
  }

  /** The schedule comes first, so that an interrupted call never leaves a policy without one. */
  private void ensureSchedule(VolumeRecord record, String archive)
      throws BackstayException, IOException, InterruptedException {
    if (addSchedule(new CatalogScheduleStore(servers), record, archive))
      connection.temporalRunClient().scheduleReconciler(servers).reconcile();
  }

  private String archive(VolumeRecord record, String named)
      throws BackstayException, IOException, InterruptedException {
    if (!BucketArchiveSelector.mayBeBucket(servers.fetchCatalog(), named))
      return PointBrowser.forVolume(servers, record, named).archive();
    responsibleArchive(named, record); // Refuses an unknown name.
    return named;
  }

  /** Returns false if the copy already has a schedule. */
  private boolean addSchedule(CatalogScheduleStore catalog, VolumeRecord record, String at)
      throws BackstayException, IOException, InterruptedException {
    List<ScheduleRecord> schedules = catalog.all();
    if (new RetentionScheduleResolver(schedules).findScheduleForNewPolicy(record, at).isPresent())
      return false;
    try {
      catalog.writeIfVersionMatches(
          RetentionScheduleResolver.newAutomaticSchedule(at, schedules, connection.env().now()));
      return true;
    } catch (BackstayException e) {
      // A concurrent 'retention set' has just added the schedule.
      if (e.error().code() == ErrorCode.VERSION_CONFLICT) return false;
      throw e;
    }
  }
}

package io.backstay.fake;

import io.backstay.model.CatalogVersion;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.RequestingRun;
import io.backstay.model.Reservation;
import io.backstay.model.RevocationList;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WaitReason;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.model.WriteLogConfig;
import io.backstay.wire.CatalogView;
import io.backstay.wire.DiskSpaceInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.Reply.DiffChainInfo;
import io.backstay.wire.Reply.RetentionInfo;
import io.backstay.wire.Reply.ShippingInfo;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.VolumeSpaceUsage;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Creates wide records with defaults for the fields that most tests do not need. */
public final class RecordFixtures {
  private RecordFixtures() {}

  /** Without an obstacle. */
  public static OperationReport operationReport(
      String operation,
      OperationKind kind,
      String volume,
      String server,
      State state,
      String step,
      long bytesDone,
      long bytesTotal,
      long bytesSent,
      long bytesResent,
      Instant started,
      Instant lastProgress,
      Optional<WaitReason> waiting,
      Optional<WorkResult> result,
      Optional<ErrorInfo> error,
      RequestingRun asker) {
    return new OperationReport(
        operation,
        kind,
        volume,
        server,
        state,
        step,
        bytesDone,
        bytesTotal,
        bytesSent,
        bytesResent,
        started,
        lastProgress,
        waiting,
        result,
        error,
        asker,
        Optional.empty());
  }

  public static Cut cut(
      int session,
      long lsid,
      long gid,
      Instant time,
      Optional<Instant> firstWrite,
      boolean explicit,
      Optional<String> label) {
    return new Cut(
        session,
        lsid,
        gid,
        time,
        firstWrite,
        explicit,
        label,
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  public static Work.Replicate replicate(String archive, long bytesPerSecondMax) {
    return new Work.Replicate(archive, bytesPerSecondMax, false, Optional.empty(), false);
  }

  /** Without a limit for diffs. */
  public static ShippingSettings shipping(
      List<String> proxies,
      LogReleasePolicy releasePolicy,
      Compression compression,
      long bytesPerSecondMax) {
    return new ShippingSettings(proxies, releasePolicy, compression, bytesPerSecondMax, 0L);
  }

  public static WriteLogConfig writeLogConfig(String path, long sizeBytes, long tailBytes) {
    return new WriteLogConfig(
        path, sizeBytes, tailBytes, LogFullPolicy.OVERFLOW, WriteLogConfig.CUT_SECONDS);
  }

  /** The records from the catalog itself. */
  public static CatalogView catalogView(
      CatalogVersion mark,
      String group,
      Instant confirmed,
      List<ServerRecord> servers,
      Map<String, VolumeRecord> volumes,
      Map<String, SignedContent> signed,
      List<Reservation> reservations) {
    return new CatalogView(
        mark,
        group,
        confirmed,
        servers,
        volumes,
        signed,
        reservations,
        List.of(),
        RevocationList.NONE,
        false,
        Optional.empty(),
        Optional.empty());
  }

  public static Reply.Points points(List<Point> points) {
    return new Reply.Points(points, false);
  }

  /** For an archive without known damage. */
  public static Reply.ArchiveVolumeInfo archiveInfo(
      Optional<Point> newest,
      Optional<DiffChainInfo> chain,
      Optional<Long> storedBytes,
      Optional<Instant> proven) {
    return new Reply.ArchiveVolumeInfo(
        newest,
        Optional.empty(),
        chain,
        storedBytes,
        storedBytes.map(bytes -> new VolumeSpaceUsage(bytes, bytes, 0)),
        proven,
        Optional.empty(),
        List.of(),
        RetentionInfo.NONE,
        Optional.empty());
  }

  /** For a file system without a fixed number of inodes. */
  public static DiskSpaceInfo diskInfo(
      long freeBytes, long totalBytes, Optional<Long> secondsToFull) {
    return new DiskSpaceInfo(
        freeBytes, totalBytes, secondsToFull, Optional.empty(), Optional.empty());
  }

  /** For a healthy log when only the session number is known. */
  public static Reply.LogInfo logInfo(
      String nbdUri,
      long usedBytes,
      long capacityBytes,
      long bytesPerSecond,
      long notDurableBytes,
      long notWrittenBytes,
      Optional<Long> secondsToFull,
      int session,
      boolean protectedNow,
      Optional<Instant> discarded,
      int cuts,
      Optional<Cut> newestCut,
      Optional<ShippingInfo> shipping) {
    return new Reply.LogInfo(
        nbdUri,
        usedBytes,
        capacityBytes,
        bytesPerSecond,
        notDurableBytes,
        notWrittenBytes,
        secondsToFull,
        session,
        protectedNow,
        discarded,
        cuts,
        newestCut,
        shipping,
        Optional.empty(),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  public static Reply.CatalogRecords catalogRecords(
      CatalogVersion mark,
      String group,
      List<ServerRecord> servers,
      List<SignedContent> protections,
      List<Reservation> reservations) {
    return new Reply.CatalogRecords(
        mark,
        group,
        servers,
        Map.of(),
        protections,
        reservations,
        List.of(),
        List.of(),
        RevocationList.NONE);
  }

  /** What an archive reports instead of {@code info} while it cannot list the volume's points. */
  public static Reply.VolumeInfo withUnknownPoints(
      Reply.VolumeInfo info, ReportedProblem.Kind cause) {
    return new Reply.VolumeInfo(
        info.volume(),
        info.kind(),
        info.sizeBytes(),
        info.state(),
        info.recordVersion(),
        info.epoch(),
        info.running(),
        List.of(new ReportedProblem(cause, "the points cannot be listed")),
        Optional.empty(),
        Optional.empty(),
        Optional.of(
            archiveInfo(Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty())));
  }
}

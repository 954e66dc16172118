package io.backstay.twin;

import io.backstay.model.CatalogMark;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.LogPlan;
import io.backstay.model.OnLogFull;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.ReleaseOn;
import io.backstay.model.RequestingRun;
import io.backstay.model.Reservation;
import io.backstay.model.Revocations;
import io.backstay.model.ServerRecord;
import io.backstay.model.Shipping;
import io.backstay.model.Signed;
import io.backstay.model.Waiting;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.CatalogView;
import io.backstay.wire.DiskFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Reply.ChainFacts;
import io.backstay.wire.Reply.RetentionFacts;
import io.backstay.wire.Reply.ShippingFacts;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Creates wide records with defaults for the fields that most tests do not need. */
public final class Brief {
  private Brief() {}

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
      Optional<Waiting> waiting,
      Optional<WorkResult> result,
      Optional<Refusal> refusal,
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
        refusal,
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
  public static Shipping shipping(
      List<String> proxies, ReleaseOn releaseOn, Compression compression, long bytesPerSecondMax) {
    return new Shipping(proxies, releaseOn, compression, bytesPerSecondMax, 0L);
  }

  public static LogPlan logPlan(String path, long sizeBytes, long tailBytes) {
    return new LogPlan(path, sizeBytes, tailBytes, OnLogFull.OVERFLOW, LogPlan.CUT_SECONDS);
  }

  /** The records from the catalog itself. */
  public static CatalogView catalogView(
      CatalogMark mark,
      String group,
      Instant confirmed,
      List<ServerRecord> servers,
      Map<String, ProtectionRecord> volumes,
      Map<String, Signed> signed,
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
        Revocations.NONE,
        false,
        Optional.empty(),
        Optional.empty());
  }

  public static Reply.Points points(List<Point> points) {
    return new Reply.Points(points, false);
  }

  /** For an archive without known damage. */
  public static Reply.ArchiveFacts archiveFacts(
      Optional<Point> newest,
      Optional<ChainFacts> chain,
      Optional<Long> storedBytes,
      Optional<Instant> proven) {
    return new Reply.ArchiveFacts(
        newest,
        chain,
        storedBytes,
        proven,
        Optional.empty(),
        List.of(),
        RetentionFacts.NONE,
        Optional.empty());
  }

  /** For a file system without a fixed number of inodes. */
  public static DiskFacts diskFacts(long freeBytes, long totalBytes, Optional<Long> secondsToFull) {
    return new DiskFacts(freeBytes, totalBytes, secondsToFull, Optional.empty(), Optional.empty());
  }

  /** For a healthy log when only the session number is known. */
  public static Reply.LogFacts logFacts(
      String nbdUri,
      long usedBytes,
      long capacityBytes,
      long bytesPerSecond,
      long notDurableBytes,
      long notWrittenBytes,
      Optional<Long> secondsToFull,
      int session,
      boolean protectedNow,
      Optional<Instant> givenUp,
      int cuts,
      Optional<Cut> newestCut,
      Optional<ShippingFacts> shipping) {
    return new Reply.LogFacts(
        nbdUri,
        usedBytes,
        capacityBytes,
        bytesPerSecond,
        notDurableBytes,
        notWrittenBytes,
        secondsToFull,
        session,
        protectedNow,
        givenUp,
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
      CatalogMark mark,
      String group,
      List<ServerRecord> servers,
      List<Signed> protections,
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
        Revocations.NONE);
  }
}

package io.backstay.client.point;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.FanOutResult;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.wire.Command;
import io.backstay.wire.ExportInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Exports: restore points that an archive serves over NBD, without copying them. */
public final class NbdExportClient {
  private final ServerRpc servers;

  public NbdExportClient(ClientConnection connection) {
    this.servers = connection.serverRpc();
  }

  /**
   * @param nbdUri empty if the export is not served; {@code error} says why
   * @param time time of the point
   * @param host the archive's host; a Unix socket in the URI is local to that host
   * @param gapSeconds time from the point to the requested time; empty if no time was requested
   */
  public record OpenResult(
      String volume,
      long gid,
      String name,
      boolean writable,
      Optional<String> nbdUri,
      Instant time,
      String archive,
      String host,
      Optional<Double> gapSeconds,
      Optional<ChosenPoint.StillValidReason> gapEvidence,
      Optional<String> error) {}

  /**
   * An open export.
   *
   * @param clients connected NBD clients
   */
  public record ExportSummary(
      String archive,
      String name,
      String volume,
      long gid,
      boolean writable,
      Optional<String> nbdUri,
      Instant since,
      Optional<String> error,
      List<String> clients) {
    static ExportSummary of(String archive, ExportInfo info) {
      return new ExportSummary(
          archive,
          info.name(),
          info.volume(),
          info.gid(),
          info.writable(),
          info.nbdUri(),
          info.since(),
          info.error(),
          info.clients());
    }
  }

  /** The default name of an export. The same request always gets the same name. */
  static String defaultName(String volume, long gid, boolean writable) {
    String end = "-%d%s".formatted(gid, writable ? "-rw" : "");
    return Names.shortenWithChecksum(volume, Names.CHARACTERS_MAX - end.length()) + end;
  }

  /**
   * Serves a point until {@link #close}. Repeating the call returns the same export.
   *
   * @param name null for the default, NAME-GID or NAME-GID-rw
   * @param writable whether clients may write; writes never change the point
   */
  public OpenResult open(LocatedPoint point, String name, boolean writable)
      throws BackstayException, IOException, InterruptedException {
    String called = name == null ? defaultName(point.volume(), point.gid(), writable) : name;
    var request = new Command.OpenExport(point.volume(), point.gid(), called, writable);
    String archive = point.archive();
    ChosenPoint chosen = point.chosen();
    ExportInfo info = servers.query(archive, request, Reply.Exports.class).exports().getFirst();
    return new OpenResult(
        info.volume(),
        info.gid(),
        info.name(),
        info.writable(),
        info.nbdUri(),
        chosen.point().time(),
        archive,
        servers.fetchCatalog().findServer(archive).map(ServerRecord::host).orElse(""),
        chosen.gap().map(ChosenPoint.GapToRequestedTime::seconds),
        chosen.gap().map(ChosenPoint.GapToRequestedTime::evidence),
        info.error());
  }

  /**
   * The open exports.
   *
   * @param volume empty for all volumes
   * @param archive null for all archives, including those no longer assigned to the volume
   */
  public PartialResult<List<ExportSummary>> list(Optional<String> volume, String archive)
      throws BackstayException, IOException, InterruptedException {
    if (volume.isPresent()) VolumeLookup.require(servers, volume.get());
    var replies =
        queryArchives(archive, volume)
            .requireAnySuccess("list the exports of " + volume.orElse("the group"));
    return replies.toPartialResult(all(replies));
  }

  private FanOutResult<Reply.Exports> queryArchives(String archive, Optional<String> volume)
      throws IOException, InterruptedException {
    List<String> archives =
        archive == null ? FanOutResult.serversWithRoles(servers, Role.ARCHIVE) : List.of(archive);
    return FanOutResult.callAll(
        servers, archives, new Command.ListExports(volume), Reply.Exports.class);
  }

  private static List<ExportSummary> all(FanOutResult<Reply.Exports> answered) {
    return answered.replies().entrySet().stream()
        .flatMap(reply ->
            reply.getValue().exports().stream().map(info -> ExportSummary.of(reply.getKey(), info)))
        .toList();
  }

  /**
   * @throws BackstayException {@code not-found}, or {@code unreachable} if the export may be on an
   *     archive that did not respond
   */
  public ExportSummary require(String volume, String name, String archive)
      throws BackstayException, IOException, InterruptedException {
    String attempted = "find the export %s of %s".formatted(name, volume);
    FanOutResult<Reply.Exports> answered =
        queryArchives(archive, Optional.of(volume)).requireAnySuccess(attempted);
    Optional<ExportSummary> found =
        all(answered).stream()
            .filter(exportSummary -> exportSummary.name().equals(name))
            .findFirst();
    if (found.isPresent()) return found.get();
    throw new BackstayException(
        ErrorInfo.of(
                answered.failures().stream()
                    .map(FanOutResult.ServerFailure::code)
                    .findFirst()
                    .orElse(ErrorCode.NOT_FOUND),
                "%s has no export '%s'%s"
                    .formatted(
                        volume,
                        name,
                        answered.failures().isEmpty() ? "" : " on any archive that responded"))
            .attempted(attempted)
            .found(all(answered).stream().map(ExportSummary::name).toList().toString())
            .next("backstay export list %s".formatted(volume)));
  }

  /** Disconnects an export's clients and discards their writes. */
  public void close(String archive, String volume, String name)
      throws BackstayException, IOException, InterruptedException {
    servers.callExpectingSuccess(archive, new Command.CloseExport(volume, name));
  }
}

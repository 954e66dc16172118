package io.backstay.diagnosis;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The known facts about one volume, with their times (rule P2).
 *
 * @param catalog name of the catalog
 * @param itsRecord condition of the volume's record in the catalog
 * @param record the newest known record
 * @param heard the servers' current responses; unreachable servers are omitted
 * @param last time of each server's last response, if any
 * @param source what the storage server found at the data path, if requested
 * @param own that server's default paths for data and log, if requested
 */
public record Evidence(
    String catalog,
    Condition itsRecord,
    ProtectionRecord record,
    Map<String, Reply.Volumes> heard,
    Map<String, Instant> last,
    Optional<Reply.DeviceFound> source,
    Optional<Reply.OwnPlace> own,
    Instant now) {
  /** Creates the evidence before the storage server has been asked for details. */
  public Evidence(
      String catalog,
      Condition itsRecord,
      ProtectionRecord record,
      Map<String, Reply.Volumes> heard,
      Map<String, Instant> last,
      Instant now) {
    this(catalog, itsRecord, record, heard, last, Optional.empty(), Optional.empty(), now);
  }

  public Evidence {
    heard = Map.copyOf(heard);
    last = Map.copyOf(last);
  }

  /** Queries a storage server; empty if it does not respond. */
  public interface Question {
    <T extends Reply> Optional<T> ask(String server, Command command, Class<T> expected);
  }

  /** Whether the volume is retired, and its storage server does not claim otherwise. */
  public boolean isRetired() {
    return record.retired().isPresent() && at(record.storage()).isEmpty();
  }

  /** The queries that {@link #complete} sends; none if the storage server's copy is healthy. */
  public List<Command> questions() {
    if (isRetired()) return List.of();
    String storage = record.storage();
    // The storage server's report on a VM disk is complete, and libvirt may be slow to answer.
    if (record.source().machine().isPresent() && at(storage).isPresent()) return List.of();
    if (!answers(storage) || at(storage).filter(facts -> facts.troubles().isEmpty()).isPresent())
      return List.of();
    return List.of(examineDevice(), findOwnPlace());
  }

  /** Asks the storage server about the file or device at the data path, if necessary. */
  public Evidence complete(Question question) {
    if (questions().isEmpty()) return this;
    return new Evidence(
        catalog,
        itsRecord,
        record,
        heard,
        last,
        question.ask(record.storage(), examineDevice(), Reply.DeviceFound.class),
        question.ask(record.storage(), findOwnPlace(), Reply.OwnPlace.class),
        now);
  }

  private Command examineDevice() {
    return new Command.ExamineDevice(record.device(), Optional.empty());
  }

  private Command findOwnPlace() {
    return new Command.FindOwnPlace(record.volume());
  }

  public boolean answers(String server) {
    return heard.containsKey(server);
  }

  public Optional<Reply.VolumeFacts> at(String server) {
    return Optional.ofNullable(heard.get(server))
        .flatMap(volumes -> ServerCalls.known(volumes, record.volume()));
  }

  /** Describes volume data that other servers have but the storage server lacks (rule P3). */
  public Optional<String> rolledBack() {
    return at(record.storage())
        .flatMap(facts -> facts.trouble(ReportedProblem.Kind.PUT_BACK))
        .map(ReportedProblem::found);
  }

  /**
   * The gid up to which the storage server has discarded log data already sent to a proxy. Empty if
   * nothing was discarded or the storage server does not respond.
   */
  Optional<Long> discarded() {
    return at(record.storage())
        .flatMap(Reply.VolumeFacts::log)
        .flatMap(Reply.LogFacts::shipping)
        .flatMap(Reply.ShippingFacts::letGoGid);
  }

  Optional<Long> latest(String archive) {
    return at(archive).flatMap(Reply.VolumeFacts::chain).flatMap(Reply.ChainFacts::latestGid);
  }

  /** Whether an archive has all the log data that the storage server has discarded. */
  public boolean isArchived() {
    if (at(record.storage()).flatMap(Reply.VolumeFacts::log).isEmpty()) return false;
    long discarded = discarded().orElse(Long.MIN_VALUE);
    return record.archives().stream()
        .anyMatch(archive -> latest(archive).filter(gid -> gid >= discarded).isPresent());
  }

  /**
   * The archive to compare with the source to resolve this finding. This is the primary archive,
   * unless it has lost its points and another archive still has points.
   */
  public String comparedWith(Copy finding) {
    if (finding.kind() == Copy.Kind.ARCHIVE) return finding.server();
    return Stream.concat(Stream.of(record.primary()), record.archives().stream())
        .filter(archive -> at(archive).flatMap(Reply.VolumeFacts::newest).isPresent())
        .findFirst()
        .orElse(record.primary());
  }
}

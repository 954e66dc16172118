package io.backstay.recovery;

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
 * @param heard present answers of the servers; servers that did not answer are missing
 * @param last time of each server's last answer, if there ever was one
 * @param source the storage's answer about the path of the data, if it was asked
 * @param own the storage's default paths for data and log, if it was asked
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
  /** Before the storage was asked for details. */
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

  /** Asks a storage; empty if it does not answer. */
  public interface Question {
    <T extends Reply> Optional<T> ask(String server, Command command, Class<T> expected);
  }

  /** The questions that {@link #complete} asks the storage; none if the volume is fine there. */
  public List<Command> questions() {
    String storage = record.storage();
    if (!answers(storage) || at(storage).filter(facts -> facts.troubles().isEmpty()).isPresent())
      return List.of();
    return List.of(examineDevice(), findOwnPlace());
  }

  /** Asks the storage about the file or device at the path of the data, if that matters. */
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
        .flatMap(its -> ServerCalls.known(its, record.volume()));
  }

  /** Data of the volume that other servers have and its storage lacks, in words (rule P3). */
  public Optional<String> putBack() {
    return at(record.storage())
        .flatMap(facts -> facts.trouble(ReportedProblem.Kind.PUT_BACK))
        .map(ReportedProblem::found);
  }

  /**
   * The newest gid whose log the storage has discarded because a proxy had it. Empty if there is
   * none, or if the storage does not answer.
   */
  Optional<Long> discarded() {
    return at(record.storage())
        .flatMap(Reply.VolumeFacts::log)
        .flatMap(Reply.LogFacts::shipping)
        .flatMap(Reply.ShippingFacts::letGoGid);
  }

  /** The newest gid of which an archive has the diff. */
  Optional<Long> latest(String archive) {
    return at(archive).flatMap(Reply.VolumeFacts::chain).flatMap(Reply.ChainFacts::latestGid);
  }

  /** Whether an archive has all log that the storage has discarded. */
  public boolean isArchived() {
    if (at(record.storage()).flatMap(Reply.VolumeFacts::log).isEmpty()) return false;
    long discarded = discarded().orElse(Long.MIN_VALUE);
    return record.archives().stream()
        .anyMatch(archive -> latest(archive).filter(gid -> gid >= discarded).isPresent());
  }

  /**
   * The archive with which the source is compared to solve this: the primary one, unless it has
   * lost its points and another one has some.
   */
  public String comparedWith(Copy finding) {
    if (finding.kind() == Copy.Kind.ARCHIVE) return finding.server();
    return Stream.concat(Stream.of(record.primary()), record.archives().stream())
        .filter(archive -> at(archive).flatMap(Reply.VolumeFacts::newest).isPresent())
        .findFirst()
        .orElse(record.primary());
  }
}

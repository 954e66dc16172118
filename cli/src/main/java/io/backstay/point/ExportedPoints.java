package io.backstay.point;

import io.backstay.command.GroupConnection;
import io.backstay.command.ServerAnswers;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.wire.Command;
import io.backstay.wire.ExportFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/** The points that archives serve over NBD. */
final class ExportedPoints {
  private final Servers servers;

  ExportedPoints(Servers servers) {
    this.servers = servers;
  }

  /**
   * @param time of the point
   * @param host of the archive, where a socket in the address is
   * @param gapSeconds from that time to the requested time (rule M4); empty if no time was
   *     requested
   */
  record Opened(
      String volume,
      long gid,
      String name,
      boolean writable,
      Optional<String> nbdUri,
      Instant time,
      String archive,
      String host,
      Optional<Double> gapSeconds,
      Optional<ChosenPoint.Evidence> gapEvidence,
      Optional<String> trouble) {}

  /**
   * An open export.
   *
   * @param clients connected NBD clients
   */
  record Open(
      String archive,
      String name,
      String volume,
      long gid,
      boolean writable,
      Optional<String> nbdUri,
      Instant since,
      Optional<String> trouble,
      List<String> clients) {
    static Open of(String archive, ExportFacts facts) {
      return new Open(
          archive,
          facts.name(),
          facts.volume(),
          facts.gid(),
          facts.writable(),
          facts.nbdUri(),
          facts.since(),
          facts.trouble(),
          facts.clients());
    }
  }

  /** The default name of an export. The same request always gets the same name. */
  static String nameOf(String volume, long gid, boolean writable) {
    String end = "-%d%s".formatted(gid, writable ? "-rw" : "");
    return Names.shortened(volume, Names.CHARACTERS_MAX - end.length()) + end;
  }

  Opened open(String archive, ChosenPoint chosen, Command.OpenExport request)
      throws RefusedException, IOException, InterruptedException {
    Reply reply = GroupConnection.accepted(servers.call(archive, request));
    if (!(reply instanceof Reply.Exports(List<ExportFacts> exports)) || exports.size() != 1)
      throw new IOException("%s answered %s".formatted(archive, reply.words()));
    ExportFacts facts = exports.getFirst();
    return new Opened(
        facts.volume(),
        facts.gid(),
        facts.name(),
        facts.writable(),
        facts.nbdUri(),
        chosen.point().time(),
        archive,
        servers.catalog().server(archive).map(ServerRecord::node).orElse(""),
        chosen.gap().map(ChosenPoint.Gap::seconds),
        chosen.gap().map(ChosenPoint.Gap::evidence),
        facts.trouble());
  }

  ServerAnswers<Reply.Exports> ask(Collection<String> archives, Optional<String> volume)
      throws IOException, InterruptedException {
    return ServerAnswers.ask(
        servers, archives, new Command.ListExports(volume), Reply.Exports.class);
  }

  static List<Open> all(ServerAnswers<Reply.Exports> answered) {
    return answered.answers().entrySet().stream()
        .flatMap(answer ->
            answer.getValue().exports().stream().map(facts -> Open.of(answer.getKey(), facts)))
        .toList();
  }

  /**
   * @throws RefusedException {@code not-found}, or {@code unreachable} if an archive that may have
   *     it did not answer
   */
  Open find(Collection<String> archives, String volume, String name)
      throws RefusedException, IOException, InterruptedException {
    String attempted = "find the export %s of %s".formatted(name, volume);
    ServerAnswers<Reply.Exports> answered = ask(archives, Optional.of(volume)).orRefused(attempted);
    Optional<Open> found =
        all(answered).stream().filter(open -> open.name().equals(name)).findFirst();
    if (found.isPresent()) return found.get();
    throw new RefusedException(
        Refusal.of(
                answered.notDone().stream()
                    .map(ServerAnswers.NotDone::code)
                    .findFirst()
                    .orElse(RefusalCode.NOT_FOUND),
                "%s has no export '%s'%s"
                    .formatted(
                        volume,
                        name,
                        answered.notDone().isEmpty() ? "" : " among the archives that answered"))
            .attempted(attempted)
            .found(all(answered).stream().map(Open::name).toList().toString())
            .next("backstay export %s --list".formatted(volume)));
  }

  void close(Open open) throws RefusedException, IOException, InterruptedException {
    close(open.archive(), open.volume(), open.name());
  }

  void close(String archive, String volume, String name)
      throws RefusedException, IOException, InterruptedException {
    GroupConnection.accepted(servers.call(archive, new Command.CloseExport(volume, name)));
  }
}

package io.backstay.client.point;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Partial;
import io.backstay.client.connection.ServerAnswers;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.wire.Command;
import io.backstay.wire.ExportFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Exports: restore points that an archive serves over NBD, without copying them. */
public final class ExportClient {
  private final Servers servers;

  public ExportClient(Connection connection) {
    this.servers = connection.servers();
  }

  /**
   * @param nbdUri empty if the export is not served; {@code trouble} says why
   * @param time time of the point
   * @param host the archive's host; a Unix socket in the URI is local to that host
   * @param gapSeconds time from the point to the requested time (rule M4); empty if no time was
   *     requested
   */
  public record Opened(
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
  public record Open(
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

  /**
   * Serves a point until {@link #close}. Repeating the call returns the same export.
   *
   * @param name null for the default, NAME-GID or NAME-GID-rw
   * @param writable whether clients may write; writes never change the point
   */
  public Opened open(FoundPoint point, String name, boolean writable)
      throws RefusedException, IOException, InterruptedException {
    String called = name == null ? nameOf(point.volume(), point.gid(), writable) : name;
    var request = new Command.OpenExport(point.volume(), point.gid(), called, writable);
    String archive = point.archive();
    ChosenPoint chosen = point.chosen();
    ExportFacts facts = servers.ask(archive, request, Reply.Exports.class).exports().getFirst();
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

  /**
   * The open exports.
   *
   * @param volume empty for all volumes
   * @param archive null for all archives, including those no longer assigned to the volume
   */
  public Partial<List<Open>> list(Optional<String> volume, String archive)
      throws RefusedException, IOException, InterruptedException {
    if (volume.isPresent()) VolumeRecords.find(servers, volume.get());
    var answers =
        ask(archive, volume).orRefused("list the exports of " + volume.orElse("the group"));
    return answers.partial(all(answers));
  }

  private ServerAnswers<Reply.Exports> ask(String archive, Optional<String> volume)
      throws IOException, InterruptedException {
    List<String> archives =
        archive == null ? ServerAnswers.names(servers, Role.ARCHIVE) : List.of(archive);
    return ServerAnswers.ask(
        servers, archives, new Command.ListExports(volume), Reply.Exports.class);
  }

  private static List<Open> all(ServerAnswers<Reply.Exports> answered) {
    return answered.answers().entrySet().stream()
        .flatMap(answer ->
            answer.getValue().exports().stream().map(facts -> Open.of(answer.getKey(), facts)))
        .toList();
  }

  /**
   * @throws RefusedException {@code not-found}, or {@code unreachable} if the export may be on an
   *     archive that did not respond
   */
  public Open find(String volume, String name, String archive)
      throws RefusedException, IOException, InterruptedException {
    String attempted = "find the export %s of %s".formatted(name, volume);
    ServerAnswers<Reply.Exports> answered = ask(archive, Optional.of(volume)).orRefused(attempted);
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
                        answered.notDone().isEmpty() ? "" : " on any archive that responded"))
            .attempted(attempted)
            .found(all(answered).stream().map(Open::name).toList().toString())
            .next("backstay export list %s".formatted(volume)));
  }

  /** Disconnects an export's clients and discards their writes. */
  public void close(String archive, String volume, String name)
      throws RefusedException, IOException, InterruptedException {
    servers.tell(archive, new Command.CloseExport(volume, name));
  }
}

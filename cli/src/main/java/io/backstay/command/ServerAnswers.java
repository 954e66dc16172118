package io.backstay.command;

import io.backstay.group.GroupFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.terminal.Failure;
import io.backstay.terminal.Output;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The answers of several servers to the same command.
 *
 * @param answers by server, in the order in which they were asked
 */
public record ServerAnswers<T extends Reply>(Map<String, T> answers, List<NotDone> notDone) {
  /**
   * @param code of the refusal, or {@code unreachable}
   */
  public record NotDone(String server, RefusalCode code, String found) {
    @Override
    public String toString() {
      return "%s: %s, %s".formatted(server, code.word(), found);
    }
  }

  public static <T extends Reply> ServerAnswers<T> ask(
      Servers servers, Collection<String> whom, Command command, Class<T> expected)
      throws IOException, InterruptedException {
    Map<String, T> answers = new LinkedHashMap<>();
    List<NotDone> notDone = new ArrayList<>();
    for (String server : whom) {
      try {
        Reply reply = GroupConnection.accepted(servers.call(server, command));
        if (!expected.isInstance(reply))
          throw new IOException("%s answered %s".formatted(server, reply.words()));
        answers.put(server, expected.cast(reply));
      } catch (UnreachableException e) {
        notDone.add(new NotDone(server, RefusalCode.UNREACHABLE, String.valueOf(e.getMessage())));
      } catch (RefusedException e) {
        notDone.add(new NotDone(server, e.refusal().code(), e.refusal().message()));
      }
    }
    return new ServerAnswers<>(answers, notDone);
  }

  /** Skips failures that do not matter. */
  public ServerAnswers<T> excusing(Predicate<NotDone> excused) {
    return new ServerAnswers<>(answers, notDone.stream().filter(excused.negate()).toList());
  }

  public List<String> done() {
    return List.copyOf(answers.keySet());
  }

  /**
   * @throws RefusedException if all servers failed
   */
  public ServerAnswers<T> orRefused(String attempted) throws RefusedException {
    if (!answers.isEmpty() || notDone.isEmpty()) return this;
    NotDone first = notDone.getFirst();
    throw new RefusedException(
        Refusal.of(first.code(), first.found())
            .attempted(attempted)
            .found(all())
            .next("see which servers answer: backstay status"));
  }

  /** Prints an error that names the servers that failed, if any, and returns the exit code. */
  public int end(Output output, String attempted) {
    if (notDone.isEmpty()) return 0;
    output.error(
        new Failure(
            notDone.getFirst().code().word(),
            Failure.EXIT_PARTIAL,
            "some servers did not carry out the command",
            attempted,
            all(),
            "repeat the command when they can"));
    return Failure.EXIT_PARTIAL;
  }

  private String all() {
    return notDone.stream().map(NotDone::toString).collect(Collectors.joining("; "));
  }

  /** The servers with one of these roles, on all hosts. */
  public static List<String> names(Servers servers, GroupFile group, Role... roles)
      throws IOException, InterruptedException {
    return Stream.concat(group.servers().stream(), servers.catalog().servers().stream())
        .filter(server -> List.of(roles).contains(server.role()))
        .map(ServerRecord::name)
        .distinct()
        .toList();
  }
}

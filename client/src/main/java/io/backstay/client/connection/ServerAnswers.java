package io.backstay.client.connection;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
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

/**
 * The responses of several servers to the same command.
 *
 * @param answers the responses by server, in the order the servers were queried
 */
public record ServerAnswers<T extends Reply>(Map<String, T> answers, List<NotDone> notDone) {
  /**
   * @param code the refusal code, or {@code unreachable}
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
        answers.put(server, servers.ask(server, command, expected));
      } catch (UnreachableException e) {
        notDone.add(new NotDone(server, RefusalCode.UNREACHABLE, String.valueOf(e.getMessage())));
      } catch (RefusedException e) {
        notDone.add(new NotDone(server, e.refusal().code(), e.refusal().message()));
      }
    }
    return new ServerAnswers<>(answers, notDone);
  }

  /** Returns a copy that omits the failures matching the predicate. */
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
            .next("to check the servers: backstay status"));
  }

  private String all() {
    return notDone.stream().map(NotDone::toString).collect(Collectors.joining("; "));
  }

  /** The servers with one of these roles, on all hosts. */
  public static List<String> names(Servers servers, Role... roles)
      throws IOException, InterruptedException {
    return servers.catalog().servers().stream()
        .filter(server -> List.of(roles).contains(server.role()))
        .map(ServerRecord::name)
        .toList();
  }

  /** Wraps a value computed from these answers, along with the servers that failed. */
  public <V> Partial<V> partial(V value) {
    Map<String, String> missing = new LinkedHashMap<>();
    notDone.forEach(one -> missing.put(one.server(), one.found()));
    return notDone.isEmpty()
        ? new Partial<>(value, missing)
        : new Partial<>(value, missing, notDone.getFirst().code());
  }
}

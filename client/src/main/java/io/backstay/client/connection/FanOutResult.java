package io.backstay.client.connection;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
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
 * @param replies the responses by server, in the order the servers were queried
 */
public record FanOutResult<T extends Reply>(Map<String, T> replies, List<ServerFailure> failures) {
  /**
   * @param code the refusal code, or {@code unreachable}
   */
  public record ServerFailure(String server, ErrorCode code, String found) {
    @Override
    public String toString() {
      return "%s: %s, %s".formatted(server, code.externalName(), found);
    }
  }

  public static <T extends Reply> FanOutResult<T> callAll(
      ServerRpc servers, Collection<String> targets, Command command, Class<T> expected)
      throws IOException, InterruptedException {
    Map<String, T> replies = new LinkedHashMap<>();
    List<ServerFailure> failures = new ArrayList<>();
    for (String server : targets) {
      try {
        replies.put(server, servers.query(server, command, expected));
      } catch (UnreachableException e) {
        failures.add(
            new ServerFailure(server, ErrorCode.UNREACHABLE, String.valueOf(e.getMessage())));
      } catch (BackstayException e) {
        failures.add(new ServerFailure(server, e.error().code(), e.error().message()));
      }
    }
    return new FanOutResult<>(replies, failures);
  }

  /** Returns a copy that omits the failures matching the predicate. */
  public FanOutResult<T> ignoringFailures(Predicate<ServerFailure> excused) {
    return new FanOutResult<>(replies, failures.stream().filter(excused.negate()).toList());
  }

  public List<String> succeededServers() {
    return List.copyOf(replies.keySet());
  }

  /**
   * @throws BackstayException if all servers failed
   */
  public FanOutResult<T> requireAnySuccess(String attempted) throws BackstayException {
    if (!replies.isEmpty() || failures.isEmpty()) return this;
    ServerFailure first = failures.getFirst();
    throw new BackstayException(
        ErrorInfo.of(first.code(), first.found())
            .attempted(attempted)
            .found(describeFailures())
            .next("to check the servers: backstay status"));
  }

  private String describeFailures() {
    return failures.stream().map(ServerFailure::toString).collect(Collectors.joining("; "));
  }

  /** The servers with one of these roles, on all hosts. */
  public static List<String> serversWithRoles(ServerRpc servers, Role... roles)
      throws IOException, InterruptedException {
    return servers.fetchCatalog().servers().stream()
        .filter(server -> List.of(roles).contains(server.role()))
        .map(ServerRecord::name)
        .toList();
  }

  /** Wraps a value computed from these answers, along with the servers that failed. */
  public <V> PartialResult<V> toPartialResult(V value) {
    Map<String, String> missing = new LinkedHashMap<>();
    failures.forEach(failure -> missing.put(failure.server(), failure.found()));
    return failures.isEmpty()
        ? new PartialResult<>(value, missing)
        : new PartialResult<>(value, missing, failures.getFirst().code());
  }
}

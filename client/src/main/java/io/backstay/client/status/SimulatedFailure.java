package io.backstay.client.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.wire.Cbor;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A simulated failure. It expires at a fixed time, regardless of which commands and servers are
 * still running.
 *
 * @param servers one server, or the two that are partitioned from each other
 * @param disk the mount point, if only one disk of an archive's pool fails
 */
public record SimulatedFailure(
    Kind kind,
    List<String> servers,
    Instant since,
    Instant until,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> disk) {
  /** What fails. */
  public enum Kind {
    @JsonProperty("fail-server")
    SERVER("fail-server"),
    @JsonProperty("fail-disk")
    DISK("fail-disk"),
    @JsonProperty("partition")
    PARTITION("partition");

    private final String externalName;

    Kind(String externalName) {
      this.externalName = externalName;
    }

    /** The name of the failure on the command line. */
    public String externalName() {
      return externalName;
    }
  }

  public SimulatedFailure {
    servers = servers.stream().sorted().toList();
    if (servers.size() != (kind == Kind.PARTITION ? 2 : 1))
      throw new IllegalArgumentException("%s of %s".formatted(kind.externalName, servers));
  }

  public SimulatedFailure(Kind kind, List<String> servers, Instant since, Instant until) {
    this(kind, servers, since, until, Optional.empty());
  }

  /** A failure is inactive before its start time, in case the clock was set back. */
  public boolean isActiveAt(Instant now) {
    return !now.isBefore(since) && now.isBefore(until);
  }

  /** At most one failure with each id exists at a time. */
  public String id() {
    return kind.externalName
        + "-"
        + String.join("-", servers)
        + disk.map(path -> "-" + Cbor.hash(path).substring(0, 8)).orElse("");
  }

  /** For example, "a0 is stopped". */
  public String description() {
    return switch (kind) {
      case SERVER -> servers.getFirst() + " is stopped";
      case DISK -> servers.getFirst() + " is getting I/O errors from " + disk.orElse("its disk");
      case PARTITION ->
          "%s and %s cannot connect to each other".formatted(servers.getFirst(), servers.getLast());
    };
  }
}

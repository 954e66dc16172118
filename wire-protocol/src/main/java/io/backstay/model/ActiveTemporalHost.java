package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.Optional;

/**
 * The host that runs Temporal and sends notifications. A group that has never had a second node,
 * and has never moved to another Temporal server, has no such record: its first host is active, in
 * generation 0.
 *
 * @param node the catalog node on that host
 * @param generation increases with each move. Servers refuse workers of earlier generations
 * @param external the {@link #externalTemporalId} of the Temporal server, if the group does not run
 *     it itself
 */
public record ActiveTemporalHost(
    String node,
    long generation,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> external) {

  public ActiveTemporalHost {
    Names.requireValid("server", node);
    if (generation < 0) throw new IllegalArgumentException("negative generation: " + generation);
  }

  /** Identifies an external Temporal server. */
  public static String externalTemporalId(String address, String namespace) {
    return address + "/" + namespace;
  }

  /** The next generation, on the host of this node. */
  public ActiveTemporalHost movedTo(String newNode) {
    return new ActiveTemporalHost(newNode, generation + 1, external);
  }
}

package io.backstay.catalog;

import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;

/**
 * One entry of the Raft log, in CBOR. It carries the leader's decisions with their signatures, so
 * every node reaches the same state without deciding anything itself.
 *
 * @param revision of the state that the changes were decided on
 */
record RaftEntry(long revision, List<CatalogChange> changes) {

  RaftEntry {
    changes = List.copyOf(changes);
  }

  /**
   * The next state. Empty if the entry was decided on another state, which happens if an earlier
   * entry was committed after its leader had stopped waiting for it.
   */
  Optional<CatalogState> applyTo(CatalogState state) throws MalformedFrameException {
    return state.revision() == revision ? Optional.of(state.apply(changes)) : Optional.empty();
  }

  static RaftEntry of(LogEntryProto entry) throws MalformedFrameException {
    return Cbor.read(entry.getStateMachineLogEntry().getLogData().toByteArray(), RaftEntry.class);
  }
}

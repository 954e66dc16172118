package io.backstay.wire;

import io.backstay.model.Names;
import java.util.List;
import java.util.Objects;

/**
 * The new directories of a dqlite cluster, as approved by an operator.
 *
 * @param cluster cluster name, chosen by the operator
 * @param run used in the names of the new and old directories
 * @param endTerm last term of the log in the new directories
 * @param endIndex last index of the log in the new directories
 */
public record DqliteDirectorySwap(
    String cluster, String run, long endTerm, long endIndex, List<Node> nodes) {
  /** The command name in the grant. */
  public static final String GRANT = "recover-dqlite";

  /**
   * @param server storage server on the node's host
   * @param address the node's address in its cluster
   * @param state state of the node's directory when it was read
   */
  public record Node(String server, String path, String address, String state) {
    public Node {
      Objects.requireNonNull(server, "server");
      Objects.requireNonNull(path, "path");
      Objects.requireNonNull(address, "address");
      Objects.requireNonNull(state, "state");
    }
  }

  public DqliteDirectorySwap {
    Names.requireValid("cluster", cluster);
    Names.requireValid("run", run);
    nodes = List.copyOf(nodes);
  }

  /**
   * The grant's target. It contains a hash, so the grant fits only these files, hosts and paths.
   */
  public String grantTarget() {
    return Cbor.hash(this);
  }
}

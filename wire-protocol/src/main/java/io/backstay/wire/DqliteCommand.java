package io.backstay.wire;

import io.backstay.model.Bytes;
import io.backstay.model.Names;
import io.backstay.model.SignedContent;
import java.util.Objects;
import java.util.Optional;

/**
 * The steps that each host performs to recover a dqlite cluster: see {@code NodeDirectory}. Paths
 * are absolute. All commands are idempotent.
 */
public sealed interface DqliteCommand extends Command.ForDqlite {
  /** Maximum number of file bytes that one command transfers. */
  int PART_BYTES = 512 * 1024;

  /** Directory of the node. */
  String path();

  /** Answered by {@link Reply.DqliteFound}; refused while a node is running in the directory. */
  record FindDqlite(String path) implements DqliteCommand {}

  /** Answered by {@link Reply.DqliteChunk}, which is empty at the end of the file. */
  record ReadDqlite(String path, String file, long offset) implements DqliteCommand {}

  /**
   * Writes data to the new directory, which is not in use yet. Answered by {@link Reply.Done}.
   *
   * @param run the run that creates the directory
   */
  record WriteDqlite(String path, String run, String file, long offset, Bytes bytes)
      implements DqliteCommand {
    public WriteDqlite {
      Names.requireValid("run", run);
    }
  }

  /**
   * Renames the old directory. Answered by {@link Reply.Done}.
   *
   * @param node index of the node
   * @param originalRunId original run id of the recovery
   * @param grant an operator's grant for exactly this exchange
   */
  record QuarantineDqlite(
      DqliteSwapPlan exchange, int node, String originalRunId, Optional<SignedContent> grant)
      implements DqliteCommand {
    public QuarantineDqlite {
      Objects.requireNonNull(exchange, "exchange");
      Objects.checkIndex(node, exchange.nodes().size());
    }

    @Override
    public String path() {
      return exchange.nodes().get(node).path();
    }
  }

  /**
   * Renames the new directory to its final name, after all old directories have been renamed.
   * Answered by {@link Reply.Done}.
   */
  record InstallDqlite(String path, String run) implements DqliteCommand {
    public InstallDqlite {
      Names.requireValid("run", run);
    }
  }

  /** Restores the node's old directory. Answered by {@link Reply.Done}. */
  record RollBackDqlite(String path, String run) implements DqliteCommand {
    public RollBackDqlite {
      Names.requireValid("run", run);
    }
  }
}

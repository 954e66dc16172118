package io.backstay.wire;

import io.backstay.model.Bytes;
import io.backstay.model.Names;
import io.backstay.model.SignedContent;
import java.util.Objects;
import java.util.Optional;

/**
 * The steps that each host performs to recover a dqlite cluster: see {@code NodeDirectoryReplacer}.
 * Paths are absolute. All commands are idempotent.
 */
public sealed interface DqliteRecoveryCommand extends Command.ForDqliteRecovery {
  /** Maximum number of file bytes that one command transfers. */
  int PART_BYTES = 512 * 1024;

  /** Directory of the node. */
  String path();

  /**
   * Answered by {@link Reply.DqliteDirectoryInfo}; refused while a node is running in the
   * directory.
   */
  record ExamineNodeDirectory(String path) implements DqliteRecoveryCommand {}

  /** Answered by {@link Reply.DqliteFileChunk}, which is empty at the end of the file. */
  record ReadNodeFile(String path, String file, long offset) implements DqliteRecoveryCommand {}

  /**
   * Writes data to the new directory, which is not in use yet. Answered by {@link Reply.Done}.
   *
   * @param run the run that creates the directory
   */
  record WriteRecoveredFile(String path, String run, String file, long offset, Bytes bytes)
      implements DqliteRecoveryCommand {
    public WriteRecoveredFile {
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
  record QuarantineOldDirectory(
      DqliteDirectorySwap exchange, int node, String originalRunId, Optional<SignedContent> grant)
      implements DqliteRecoveryCommand {
    public QuarantineOldDirectory {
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
  record InstallRecoveredDirectory(String path, String run) implements DqliteRecoveryCommand {
    public InstallRecoveredDirectory {
      Names.requireValid("run", run);
    }
  }

  /** Restores the node's old directory. Answered by {@link Reply.Done}. */
  record RollBackNodeDirectory(String path, String run) implements DqliteRecoveryCommand {
    public RollBackNodeDirectory {
      Names.requireValid("run", run);
    }
  }
}

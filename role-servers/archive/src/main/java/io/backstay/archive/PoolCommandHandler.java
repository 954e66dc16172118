package io.backstay.archive;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.PoolWork;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.pool.Pool;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.GrantVerifier;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.PoolCommand;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.Optional;

/**
 * Answers the commands that concern an archive's pool: {@link PoolCommand}s, and those that start,
 * watch and cancel {@link PoolWork}. Works while the pool is unavailable, so its operations are not
 * in a volume's ledger; what must survive a restart is in the server's own directory.
 */
final class PoolCommandHandler {
  private final Pool pool;
  private final PoolDiskOperations changes;
  private final PoolIntegrityCheckRunner checks;

  /**
   * @param own the server's own directory
   */
  PoolCommandHandler(String archive, Pool pool, Directory own, GrantVerifier grants, Env env) {
    this.pool = pool;
    this.changes = new PoolDiskOperations(archive, pool, own, grants, env);
    this.checks = new PoolIntegrityCheckRunner(archive, pool, own, env);
  }

  static boolean canHandle(Command command) {
    return switch (command) {
      case PoolCommand _ -> true;
      case Command.StartOperation start -> start.work() instanceof PoolWork;
      case Command.WatchOperation watch -> isOnPool(watch.operation());
      case Command.CancelOperation cancel -> isOnPool(cancel.operation());
      default -> false;
    };
  }

  private static boolean isOnPool(String operation) {
    return operation != null && operation.endsWith("/" + PoolWork.STEP);
  }

  /** Answers a command that passes {@link #canHandle}. */
  Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    CommandAuthoriser.requireRole(peer, command);
    return switch (command) {
      case PoolCommand.InitDisk(String path) -> {
        pool.initDisk(path);
        yield new Reply.Done();
      }
      case PoolCommand.RepairPool _ -> {
        pool.expediteRepair();
        yield new Reply.Done();
      }
      case PoolCommand.ListPoolFiles list ->
          new Reply.PoolFiles(
              PoolFileIntegrityCheck.listNextFiles(pool, list.object(), list.after()));
      case Command.StartOperation start ->
          new Reply.Operation(
              switch ((PoolWork) start.work()) {
                case PoolWork.ChangeDisk change -> changes.start(start, change);
                case PoolWork.CheckObjects check -> checks.start(start, check);
              });
      case Command.WatchOperation(String operation, _) ->
          reportReply(operation, changes.watch(operation).or(() -> checks.watch(operation)));
      case Command.CancelOperation(String operation, _) ->
          reportReply(operation, changes.cancel(operation).or(() -> checks.cancel(operation)));
      default -> throw new IllegalArgumentException(command + " does not concern the pool");
    };
  }

  /** After a restart, this refusal makes the run start its operation again, which resumes it. */
  private static Reply reportReply(String operation, Optional<OperationReport> report)
      throws BackstayException {
    if (report.isPresent()) return new Reply.Operation(report.get());
    throw ErrorCode.UNKNOWN_OPERATION.exception("the pool has no operation " + operation);
  }

  void stop() {
    checks.stop();
  }
}

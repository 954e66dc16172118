package io.backstay.archive;

import io.backstay.model.OperationReport;
import io.backstay.model.PoolWork;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.pool.Pool;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.server.CommandRights;
import io.backstay.server.GrantCheck;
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
final class PoolCommands {
  private final Pool pool;
  private final DiskOperations changes;
  private final ObjectChecks checks;

  /**
   * @param own the server's own directory
   */
  PoolCommands(String archive, Pool pool, Directory own, GrantCheck grants, Time time) {
    this.pool = pool;
    this.changes = new DiskOperations(archive, pool, own, grants, time);
    this.checks = new ObjectChecks(archive, pool, own, time);
  }

  static boolean concern(Command command) {
    return switch (command) {
      case PoolCommand _ -> true;
      case Command.Start start -> start.work() instanceof PoolWork;
      case Command.Watch watch -> isOnPool(watch.operation());
      case Command.Cancel cancel -> isOnPool(cancel.operation());
      default -> false;
    };
  }

  private static boolean isOnPool(String operation) {
    return operation != null && operation.endsWith("/" + PoolWork.STEP);
  }

  /** Answers a command that passes {@link #concern}. */
  Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    CommandRights.requireRole(peer, command);
    return switch (command) {
      case PoolCommand.InitDisk(String path) -> {
        pool.init(path);
        yield new Reply.Done();
      }
      case PoolCommand.RepairPool _ -> {
        pool.repairNow();
        yield new Reply.Done();
      }
      case PoolCommand.ListObjects list ->
          new Reply.PoolObjects(ObjectCheck.page(pool, list.object(), list.after()));
      case Command.Start start ->
          new Reply.Operation(
              switch ((PoolWork) start.work()) {
                case PoolWork.ChangeDisk change -> changes.start(start, change);
                case PoolWork.CheckObjects check -> checks.start(start, check);
              });
      case Command.Watch(String operation, _) ->
          known(operation, changes.watch(operation).or(() -> checks.watch(operation)));
      case Command.Cancel(String operation, _) ->
          known(operation, changes.cancel(operation).or(() -> checks.cancel(operation)));
      default -> throw new IllegalArgumentException(command + " does not concern the pool");
    };
  }

  /** After a restart, this refusal makes the run start its operation again, which resumes it. */
  private static Reply known(String operation, Optional<OperationReport> report)
      throws RefusedException {
    if (report.isPresent()) return new Reply.Operation(report.get());
    throw new RefusedException(
        RefusalCode.UNKNOWN_OPERATION, "the pool has no operation " + operation);
  }

  void stop() {
    checks.stop();
  }
}

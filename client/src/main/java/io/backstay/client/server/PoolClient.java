package io.backstay.client.server;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.FanOutResult;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunHandle;
import io.backstay.client.status.PoolStatus;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.PoolWork;
import io.backstay.model.Role;
import io.backstay.wire.Command;
import io.backstay.wire.PoolCommand;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The disks and files of archives that have a pool. Paths belong to the archive's host. Methods
 * that name an archive are refused as {@code unsupported} if it has no pool.
 */
public final class PoolClient {
  private final ClientConnection connection;
  private final ServerRpc servers;

  public PoolClient(ClientConnection connection) {
    this.connection = connection;
    this.servers = connection.serverRpc();
  }

  /** The pools of all archives that have one. */
  public PartialResult<List<PoolStatus>> list() throws IOException, InterruptedException {
    List<String> archives = FanOutResult.serversWithRoles(servers, Role.ARCHIVE);
    var reported =
        FanOutResult.callAll(
            servers, archives, new Command.DescribeServer(), Reply.ServerInfo.class);
    List<PoolStatus> pools = new ArrayList<>();
    reported
        .replies()
        .forEach(
            (name, info) -> info.pool().ifPresent(pool -> pools.add(new PoolStatus(name, pool))));
    return reported.toPartialResult(pools);
  }

  public PoolInfo info(String archive) throws BackstayException, IOException, InterruptedException {
    Reply.ServerInfo info =
        servers.query(archive, new Command.DescribeServer(), Reply.ServerInfo.class);
    if (info.role() != Role.ARCHIVE)
      throw ErrorCode.BAD_INPUT
          .exception(archive + " is not an archive")
          .found("it is a " + info.role().externalName())
          .next("to see the archives that have a pool: backstay disk status");
    return info.pool().orElseThrow(() -> new BackstayException(PoolCommand.noPoolError(archive)));
  }

  /** Prepares a blank disk for {@link #addDisk}. */
  public void initDisk(String archive, String path)
      throws BackstayException, IOException, InterruptedException {
    Command init = new PoolCommand.InitDisk(path);
    requireOperatorKey();
    info(archive);
    servers.callExpectingSuccess(archive, init);
  }

  /** Adds an initialized disk. The run lasts until the missing shards are rebuilt. */
  public RunHandle<ChangeDiskWorkflow.Result> addDisk(String archive, String path)
      throws BackstayException, IOException, InterruptedException {
    return start(
        new ChangeDiskWorkflow.Input(archive, PoolWork.DiskAction.ADD, path, false, false));
  }

  /**
   * Gives up a disk for good, so ask the user first. The run lasts until the disk's shards are
   * rebuilt on spare disks; without one, it ends at once.
   *
   * @param acceptLoss whether to go ahead although files become unreadable
   */
  public RunHandle<ChangeDiskWorkflow.Result> failDisk(
      String archive, String path, boolean acceptLoss, boolean healthy)
      throws BackstayException, IOException, InterruptedException {
    return start(
        new ChangeDiskWorkflow.Input(archive, PoolWork.DiskAction.FAIL, path, acceptLoss, healthy));
  }

  /** Moves a disk's shards to the other disks, after which it leaves the pool. */
  public RunHandle<ChangeDiskWorkflow.Result> drainDisk(String archive, String path)
      throws BackstayException, IOException, InterruptedException {
    return start(
        new ChangeDiskWorkflow.Input(archive, PoolWork.DiskAction.DRAIN, path, false, false));
  }

  /** Makes the pool repair at full speed, without waiting for missing disks. Returns at once. */
  public void expediteRepair(String archive)
      throws BackstayException, IOException, InterruptedException {
    requireOperatorKey();
    servers.callExpectingSuccess(archive, new PoolCommand.RepairPool());
  }

  /**
   * The next files of a volume, in order; empty after the last one.
   *
   * @param after the last object of the previous page
   */
  public List<Reply.PoolFileInfo> listFiles(String archive, String volume, Optional<String> after)
      throws BackstayException, IOException, InterruptedException {
    Command list = new PoolCommand.ListPoolFiles(volume, after);
    if (after.isEmpty()) {
      requireOperatorKey();
      requireAvailable(archive);
    }
    return servers.query(archive, list, Reply.PoolFiles.class).objects();
  }

  /** Verifies or repairs a file, or all files of a volume. */
  public RunHandle<CheckObjectsWorkflow.Result> startVerifyOrRepair(
      CheckObjectsWorkflow.Input input)
      throws BackstayException, IOException, InterruptedException {
    requireAvailable(input.archive());
    return new RunClient(connection).start(input);
  }

  /** Without a key, the archive would refuse too, but could not say where the command works. */
  public void requireOperatorKey() throws IOException {
    connection.signer();
  }

  private void requireAvailable(String archive)
      throws BackstayException, IOException, InterruptedException {
    PoolInfo pool = info(archive);
    if (pool.state() != PoolInfo.State.UNAVAILABLE) return;
    throw ErrorCode.WRONG_STATE
        .exception("the pool of %s is unavailable".formatted(archive))
        .found(pool.reason())
        .next("backstay disk status " + archive);
  }

  private RunHandle<ChangeDiskWorkflow.Result> start(ChangeDiskWorkflow.Input input)
      throws BackstayException, IOException, InterruptedException {
    info(input.archive());
    return new RunClient(connection).start(input);
  }
}

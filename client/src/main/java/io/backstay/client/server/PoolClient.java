package io.backstay.client.server;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Partial;
import io.backstay.client.connection.ServerAnswers;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunHandle;
import io.backstay.client.status.ServerPool;
import io.backstay.model.PoolWork;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.wire.Command;
import io.backstay.wire.PoolCommand;
import io.backstay.wire.PoolFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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
  private final Connection connection;
  private final Servers servers;

  public PoolClient(Connection connection) {
    this.connection = connection;
    this.servers = connection.servers();
  }

  /** The pools of all archives that have one. */
  public Partial<List<ServerPool>> all() throws IOException, InterruptedException {
    List<String> archives = ServerAnswers.names(servers, Role.ARCHIVE);
    var told =
        ServerAnswers.ask(servers, archives, new Command.Describe(), Reply.ServerFacts.class);
    List<ServerPool> pools = new ArrayList<>();
    told.answers()
        .forEach(
            (name, facts) -> facts.pool().ifPresent(pool -> pools.add(new ServerPool(name, pool))));
    return told.partial(pools);
  }

  public PoolFacts facts(String archive)
      throws RefusedException, IOException, InterruptedException {
    Reply.ServerFacts facts = servers.ask(archive, new Command.Describe(), Reply.ServerFacts.class);
    if (facts.role() != Role.ARCHIVE)
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, archive + " is not an archive")
              .found("it is a " + facts.role().word())
              .next("to see the archives that have a pool: backstay disk status"));
    return facts.pool().orElseThrow(() -> new RefusedException(PoolCommand.noPool(archive)));
  }

  /** Prepares a blank disk for {@link #add}. */
  public void init(String archive, String path)
      throws RefusedException, IOException, InterruptedException {
    Command init = new PoolCommand.InitDisk(path);
    requireOperator();
    facts(archive);
    servers.tell(archive, init);
  }

  /** Adds an initialized disk. The run lasts until the missing shards are rebuilt. */
  public RunHandle<ChangeDiskWorkflow.Result> add(String archive, String path)
      throws RefusedException, IOException, InterruptedException {
    return start(new ChangeDiskWorkflow.Input(archive, PoolWork.Change.ADD, path, false, false));
  }

  /**
   * Gives up a disk for good, so ask the user first. The run lasts until the disk's shards are
   * rebuilt on spare disks; without one, it ends at once.
   *
   * @param acceptLoss whether to go ahead although files become unreadable
   */
  public RunHandle<ChangeDiskWorkflow.Result> fail(
      String archive, String path, boolean acceptLoss, boolean healthy)
      throws RefusedException, IOException, InterruptedException {
    return start(
        new ChangeDiskWorkflow.Input(archive, PoolWork.Change.FAIL, path, acceptLoss, healthy));
  }

  /** Moves a disk's shards to the other disks, after which it leaves the pool. */
  public RunHandle<ChangeDiskWorkflow.Result> drain(String archive, String path)
      throws RefusedException, IOException, InterruptedException {
    return start(new ChangeDiskWorkflow.Input(archive, PoolWork.Change.DRAIN, path, false, false));
  }

  /** Makes the pool repair at full speed, without waiting for missing disks. Returns at once. */
  public void repairNow(String archive) throws RefusedException, IOException, InterruptedException {
    requireOperator();
    servers.tell(archive, new PoolCommand.RepairPool());
  }

  /**
   * The next files of a volume, in order; empty after the last one.
   *
   * @param after the last object of the previous page
   */
  public List<Reply.PoolObject> objects(String archive, String volume, Optional<String> after)
      throws RefusedException, IOException, InterruptedException {
    Command list = new PoolCommand.ListObjects(volume, after);
    if (after.isEmpty()) {
      requireOperator();
      requireAvailable(archive);
    }
    return servers.ask(archive, list, Reply.PoolObjects.class).objects();
  }

  /** Verifies or repairs a file, or all files of a volume. */
  public RunHandle<CheckObjectsWorkflow.Result> check(CheckObjectsWorkflow.Input input)
      throws RefusedException, IOException, InterruptedException {
    requireAvailable(input.archive());
    return new RunClient(connection).start(input);
  }

  /** Without a key, the archive would refuse too, but could not say where the command works. */
  public void requireOperator() throws IOException {
    connection.signer();
  }

  private void requireAvailable(String archive)
      throws RefusedException, IOException, InterruptedException {
    PoolFacts pool = facts(archive);
    if (pool.state() != PoolFacts.State.UNAVAILABLE) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the pool of %s is unavailable".formatted(archive))
            .found(pool.reason())
            .next("backstay disk status " + archive));
  }

  private RunHandle<ChangeDiskWorkflow.Result> start(ChangeDiskWorkflow.Input input)
      throws RefusedException, IOException, InterruptedException {
    facts(input.archive());
    return new RunClient(connection).start(input);
  }
}

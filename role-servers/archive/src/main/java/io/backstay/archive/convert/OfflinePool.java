package io.backstay.archive.convert;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ErasureCode;
import io.backstay.platform.PoolMounts;
import io.backstay.pool.Pool;
import io.backstay.server.ServerConfig;
import io.backstay.wire.PoolInfo;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;

/**
 * Opens the pool of a stopped archive. As at any start, the pool replays its journal and may repair
 * shards.
 */
public final class OfflinePool implements Closeable {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Duration OPEN_TIMEOUT = Duration.ofMinutes(30);

  private final Pool pool;
  private final Env env;

  /**
   * @param own the archive's own directory
   */
  public OfflinePool(
      ServerConfig config, Directory own, PoolMounts mounts, ErasureCode code, Env env)
      throws IOException {
    var definition = Pool.Definition.of(config.pool().orElseThrow(), config.group(), config.name());
    this.pool = Pool.start(definition, own, mounts, code, env, () -> {});
    this.env = env;
  }

  /** Unlike a server, this does not wait for missing disks. */
  public Directory awaitRoot() throws BackstayException, IOException, InterruptedException {
    for (long i = OPEN_TIMEOUT.dividedBy(POLL_INTERVAL); i > 0; i--) {
      PoolInfo info = pool.info();
      if (info.state() != PoolInfo.State.UNAVAILABLE) return pool.awaitRootDirectory();
      if (!info.disks().isEmpty()) break; // A pool lists no disks while it is being opened.
      env.sleep(POLL_INTERVAL);
    }
    throw ErrorCode.WRONG_STATE
        .exception("the archive's pool is unavailable")
        .found(pool.info().reason())
        .next("mount the missing disks, and repeat the command");
  }

  @Override
  public void close() throws IOException {
    pool.close();
  }
}

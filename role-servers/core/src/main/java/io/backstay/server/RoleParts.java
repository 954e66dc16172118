package io.backstay.server;

import io.backstay.model.ServerRecord;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Devices;
import io.backstay.seam.Directory;
import io.backstay.seam.NoSpaceException;
import io.backstay.seam.Time;
import io.backstay.wire.Channel;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.Objects;

/**
 * The configuration and external interfaces passed to a role at startup. The command line passes
 * real implementations; the simulator passes simulated ones.
 *
 * @param release display name, such as "backstay 0.1.0"
 * @param directory holds the server's durable files
 * @param data holds {@code volumes/}: the root of an archive's pool, or else {@code directory}
 * @param servers the other servers of the group, by name
 * @param uses the users of paths on this host
 * @param pool the buffers for all image transfers of this process
 */
public record RoleParts(
    ServerConfig config,
    String release,
    Directory directory,
    Directory data,
    Devices devices,
    Time time,
    Dialer dialer,
    Servers servers,
    RecordCheck records,
    GrantCheck grants,
    PathUses uses,
    BufferPool pool,
    HoldClock holdClock,
    CrashGuard crashes) {
  public RoleParts {
    Objects.requireNonNull(config, "config");
    Objects.requireNonNull(release, "release");
    Objects.requireNonNull(directory, "directory");
    Objects.requireNonNull(data, "data");
    Objects.requireNonNull(devices, "devices");
    Objects.requireNonNull(time, "time");
    Objects.requireNonNull(dialer, "dialer");
    Objects.requireNonNull(servers, "servers");
    Objects.requireNonNull(records, "records");
    Objects.requireNonNull(grants, "grants");
    Objects.requireNonNull(uses, "uses");
    Objects.requireNonNull(pool, "pool");
    Objects.requireNonNull(holdClock, "holdClock");
    Objects.requireNonNull(crashes, "crashes");
  }

  public RoleParts(
      ServerConfig config,
      String release,
      Directory directory,
      Devices devices,
      Time time,
      Dialer dialer,
      Servers servers,
      RecordCheck records,
      GrantCheck grants,
      PathUses uses,
      BufferPool pool) {
    this(
        config,
        release,
        directory,
        directory,
        devices,
        time,
        dialer,
        servers,
        records,
        grants,
        uses,
        pool,
        new HoldClock(time),
        new CrashGuard(directory, time));
  }

  /** A copy with a different record check. */
  public RoleParts with(RecordCheck records) {
    return new RoleParts(
        config, release, directory, data, devices, time, dialer, servers, records, grants, uses,
        pool, holdClock, crashes);
  }

  /** A copy that keeps the volumes in a pool. */
  public RoleParts inPool(Directory root) {
    return new RoleParts(
        config, release, directory, root, devices, time, dialer, servers, records, grants, uses,
        pool, holdClock, crashes);
  }

  public boolean isInPool() {
    return !data.equals(directory);
  }

  /**
   * For large writes that must also work on a full disk, because they free space (rule Q15).
   *
   * @throws NoRedundancyException if the pool could not protect new data
   */
  public void requireRedundancy() throws IOException {
    try {
      if (isInPool()) data.requireRoom(0);
    } catch (NoSpaceException e) {
      // The caller may use the reserve.
    }
  }

  /** Creates an additional buffer pool, separate from the pool for image transfers. */
  public BufferPool buffers(int buffers, int bufferBytes) {
    return new BufferPool(buffers, bufferBytes, devices::memory);
  }

  /**
   * Opens a conversation with a server of the group. The server's address comes from the newest
   * copy of the catalog.
   *
   * @throws UnreachableException with the reason
   */
  public Channel dial(String server) throws IOException, InterruptedException {
    ServerRecord record =
        servers
            .catalog()
            .server(server)
            .orElseThrow(
                () -> new UnreachableException("the catalog has no server named " + server, null));
    return dialer.dial(server, record.address());
  }
}

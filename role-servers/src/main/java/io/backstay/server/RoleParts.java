package io.backstay.server;

import io.backstay.model.ServerRecord;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Devices;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.wire.Channel;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.Objects;

/**
 * The configuration and the interfaces to the outside world that a role gets when it starts. The
 * command line passes the real ones, the simulator its own.
 *
 * @param release for people: "backstay 0.1.0"
 * @param directory for the durable files of the server
 * @param servers the other servers of the group, by name
 * @param uses the users of paths on this machine
 * @param pool the buffers for all image transfers of this process
 */
public record RoleParts(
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
    BufferPool pool,
    HoldClock holdClock,
    CrashGuard crashes) {
  public RoleParts {
    Objects.requireNonNull(config, "config");
    Objects.requireNonNull(release, "release");
    Objects.requireNonNull(directory, "directory");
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

  /** The same parts with another check of records. */
  public RoleParts with(RecordCheck records) {
    return new RoleParts(
        config, release, directory, devices, time, dialer, servers, records, grants, uses, pool,
        holdClock, crashes);
  }

  /** An additional pool, separate from that of the image transfers. */
  public BufferPool buffers(int buffers, int bufferBytes) {
    return new BufferPool(buffers, bufferBytes, devices::memory);
  }

  /**
   * Opens a conversation with a server of the group. Its address comes from the newest copy of the
   * catalog.
   *
   * @throws UnreachableException with the reason
   */
  public Channel dial(String server) throws IOException, InterruptedException {
    ServerRecord record =
        servers
            .catalog()
            .server(server)
            .orElseThrow(
                () -> new UnreachableException("the catalog knows no server " + server, null));
    return dialer.dial(server, record.address());
  }
}

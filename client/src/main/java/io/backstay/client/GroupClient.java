package io.backstay.client;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.console.AccessTokenClient;
import io.backstay.client.file.FileClient;
import io.backstay.client.point.NbdExportClient;
import io.backstay.client.point.PointClient;
import io.backstay.client.recovery.RecoveryClient;
import io.backstay.client.run.RunClient;
import io.backstay.client.schedule.RetentionClient;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.client.server.PoolClient;
import io.backstay.client.server.ServerClient;
import io.backstay.client.status.BucketStatusClient;
import io.backstay.client.status.CatalogStatusClient;
import io.backstay.client.status.HostProbe;
import io.backstay.client.status.StatusClient;
import io.backstay.client.vm.VmClient;
import io.backstay.client.volume.VolumeClient;

/**
 * The Java API of one group. The command line is built on it, and docs/scripting.md has an example.
 *
 * <p>A client is thread-safe and can be long-lived: connections are opened on first use, and
 * reopened after a failure. It never prints or prompts. Each destructive operation has a {@code
 * preview...} method, so that the caller can ask the user first.
 *
 * <p>Methods throw {@link io.backstay.model.BackstayException} for expected errors, with a stable
 * code; {@link io.backstay.wire.UnreachableException} if a required server does not respond; and
 * {@link IllegalArgumentException} for invalid input. A result that combines several servers'
 * responses names the servers that did not respond.
 */
public final class GroupClient {
  private final ClientConnection connection;
  private final HostProbe probe;

  /**
   * @param probe inspects the host on which this client runs
   */
  public GroupClient(ClientConnection connection, HostProbe probe) {
    this.connection = connection;
    this.probe = probe;
  }

  public ClientConnection connection() {
    return connection;
  }

  public HostProbe probe() {
    return probe;
  }

  /** State, health and diagnosis. */
  public StatusClient status() {
    return new StatusClient(connection, probe);
  }

  /** Starts and follows backups, restores and all other workflows. */
  public RunClient runs() {
    return new RunClient(connection);
  }

  /** Volumes and how they are served. */
  public VolumeClient volumes() {
    return new VolumeClient(connection, status());
  }

  /** The virtual machines of all hosts. */
  public VmClient vms() {
    return new VmClient(connection, status());
  }

  /** Restore points. */
  public PointClient points() {
    return new PointClient(connection.serverRpc(), connection.env());
  }

  /** Restore points as NBD disks. */
  public NbdExportClient exports() {
    return new NbdExportClient(connection);
  }

  /** The files inside restore points, and downloads. */
  public FileClient files() {
    return new FileClient(connection);
  }

  /** Schedules and policies. */
  public ScheduleClient schedules() {
    return new ScheduleClient(connection);
  }

  /** Retention policies, which determine the points to keep. */
  public RetentionClient retention() {
    return new RetentionClient(connection);
  }

  /** Recoveries and their approval requests. */
  public RecoveryClient recoveries() {
    return new RecoveryClient(connection);
  }

  /** Servers and hosts. */
  public ServerClient servers() {
    return new ServerClient(connection);
  }

  /** The disks and files of archives that have a pool. */
  public PoolClient pools() {
    return new PoolClient(connection);
  }

  /** Tokens for the web console and the HTTP API. */
  public AccessTokenClient accessTokens() {
    return new AccessTokenClient(connection);
  }

  /** The nodes of the catalog. */
  public CatalogStatusClient catalog() {
    return new CatalogStatusClient(connection);
  }

  /** The copies in S3 buckets and directories. */
  public BucketStatusClient buckets() {
    return new BucketStatusClient(connection.serverRpc(), connection.env());
  }
}

package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ServerRecord;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.NoSpaceException;
import io.backstay.wire.Channel;
import io.backstay.wire.EncryptionInfo;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The configuration and external interfaces passed to a role at startup. The command line passes
 * real implementations; the simulator passes simulated ones.
 *
 * @param release display name, such as "backstay 0.1.0"
 * @param directory holds the server's durable files
 * @param dataDirectory holds {@code volumes/}: the root of an archive's pool, or else {@code
 *     directory}
 * @param servers the other servers of the group, by name
 * @param pathClaims the users of paths on this host
 * @param bufferPool the buffers for all image transfers of this process
 * @param encryption reports the state of an encrypted archive
 */
public record ServerContext(
    ServerConfig config,
    String release,
    Directory directory,
    Directory dataDirectory,
    DeviceProvider devices,
    Env env,
    Dialer dialer,
    ServerRpc servers,
    RecordVerifier recordVerifier,
    GrantVerifier grantVerifier,
    PathClaimRegistry pathClaims,
    BufferPool bufferPool,
    HoldClock holdClock,
    CrashLoopBreaker crashLoopBreaker,
    Optional<Supplier<EncryptionInfo>> encryption) {
  public ServerContext {
    Objects.requireNonNull(config, "config");
    Objects.requireNonNull(release, "release");
    Objects.requireNonNull(directory, "directory");
    Objects.requireNonNull(dataDirectory, "dataDirectory");
    Objects.requireNonNull(devices, "devices");
    Objects.requireNonNull(env, "env");
    Objects.requireNonNull(dialer, "dialer");
    Objects.requireNonNull(servers, "servers");
    Objects.requireNonNull(recordVerifier, "recordVerifier");
    Objects.requireNonNull(grantVerifier, "grantVerifier");
    Objects.requireNonNull(pathClaims, "pathClaims");
    Objects.requireNonNull(bufferPool, "bufferPool");
    Objects.requireNonNull(holdClock, "holdClock");
    Objects.requireNonNull(crashLoopBreaker, "crashLoopBreaker");
  }

  public ServerContext(
      ServerConfig config,
      String release,
      Directory directory,
      DeviceProvider devices,
      Env env,
      Dialer dialer,
      ServerRpc servers,
      RecordVerifier recordVerifier,
      GrantVerifier grantVerifier,
      PathClaimRegistry pathClaims,
      BufferPool bufferPool) {
    this(
        config,
        release,
        directory,
        directory,
        devices,
        env,
        dialer,
        servers,
        recordVerifier,
        grantVerifier,
        pathClaims,
        bufferPool,
        new HoldClock(env),
        new CrashLoopBreaker(directory, env),
        Optional.empty());
  }

  /** A copy with a different record check. */
  public ServerContext withRecordVerifier(RecordVerifier recordVerifier) {
    return new ServerContext(
        config,
        release,
        directory,
        dataDirectory,
        devices,
        env,
        dialer,
        servers,
        recordVerifier,
        grantVerifier,
        pathClaims,
        bufferPool,
        holdClock,
        crashLoopBreaker,
        encryption);
  }

  /** A copy that keeps the volumes in a pool. */
  public ServerContext withPoolRoot(Directory root) {
    return withDirectories(directory, root);
  }

  public ServerContext withDirectories(Directory own, Directory data) {
    return with(own, data, encryption);
  }

  public ServerContext withEncryption(Supplier<EncryptionInfo> info) {
    return with(directory, dataDirectory, Optional.of(info));
  }

  private ServerContext with(
      Directory own, Directory data, Optional<Supplier<EncryptionInfo>> info) {
    return new ServerContext(
        config,
        release,
        own,
        data,
        devices,
        env,
        dialer,
        servers,
        recordVerifier,
        grantVerifier,
        pathClaims,
        bufferPool,
        holdClock,
        crashLoopBreaker,
        info);
  }

  /** Refuses new backups while the loss of this host would make them unreadable. */
  public void requireRecoverableKey() throws BackstayException {
    Optional<ErrorInfo> refusal = encryption.flatMap(info -> info.get().refusal(config.name()));
    if (refusal.isPresent()) throw new BackstayException(refusal.get());
  }

  public boolean usesDiskPool() {
    return !dataDirectory.equals(directory);
  }

  /**
   * For large writes that must also work on a full disk, because they free space.
   *
   * @throws IOException {@code NoRedundancyException} if the pool could not protect new data
   */
  public void requireRedundancy() throws IOException {
    try {
      if (usesDiskPool()) dataDirectory.requireSpace(0);
    } catch (NoSpaceException e) {
      // The caller may use the reserve.
    }
  }

  /** Creates an additional buffer pool, separate from the pool for image transfers. */
  public BufferPool newBufferPool(int buffers, int bufferBytes) {
    return new BufferPool(buffers, bufferBytes, devices::allocateBuffer);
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
            .fetchCatalog()
            .findServer(server)
            .orElseThrow(
                () -> new UnreachableException("the catalog has no server named " + server, null));
    return dialer.dial(server, record.address());
  }
}

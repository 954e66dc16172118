package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Directory;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.Membership;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * The request handler that each role (catalog, storage, proxy, archive) implements. Connections are
 * handled by {@code ConnectionAcceptor}, which is the same for all roles. A role therefore never
 * sees connections from another group, and the simulator can drive the role over an in-memory
 * network.
 */
public interface RoleService {
  /**
   * Loads the durable state and resumes the operations that were running. The server accepts no
   * requests before this returns.
   */
  void start() throws IOException, InterruptedException;

  /**
   * Answers one command. Called concurrently by many threads. A {@link BackstayException} becomes
   * {@link Reply.Refused}; any other exception is logged and returned as a retryable refusal, and
   * the connection stays open.
   *
   * @param peer the sender; if its certificate does not allow the command, the role refuses with
   *     {@code not-authorised}
   */
  Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException;

  /**
   * Handles a connection whose next message is not a {@link Message.Request}, such as an image
   * transfer. If this throws, the connection is closed. Otherwise, the connection stays open for
   * requests.
   */
  default void handleTransfer(Channel channel, Message opening)
      throws BackstayException, IOException, InterruptedException {
    throw ErrorCode.UNSUPPORTED.exception(
        "this server does not accept a " + opening.getClass().getSimpleName());
  }

  /** The catalog's state. Empty for all roles except the catalog itself. */
  default Optional<CatalogVersion> catalogVersion() {
    return Optional.empty();
  }

  /** The membership in the catalog's state. Empty like {@link #catalogVersion}. */
  default Optional<Membership> membership() {
    return Optional.empty();
  }

  /** Whether this is one of several catalog nodes, so that its own state may be behind. */
  default boolean isCatalogReplica() {
    return false;
  }

  /** A signed copy of the newest state in a catalog node's own files. Empty for all other roles. */
  default Optional<CatalogCopy> ownCatalogCopy() throws IOException {
    return Optional.empty();
  }

  /**
   * Called before the server switches to another history of the group. The role durably quarantines
   * all data from histories that are not ancestors of the new one.
   */
  default void beforeHistorySwitch(CatalogView view)
      throws BackstayException, IOException, InterruptedException {
    throw ErrorCode.UNSUPPORTED
        .exception("only an archive can quarantine its data")
        .attempted("follow " + view.version())
        .next("move this server's directory elsewhere, then run: backstay up --replace SERVER");
  }

  /** Work that is delayed because the server crashed repeatedly. */
  default List<CrashStatus.DelayedWork> delayedWork() {
    return List.of();
  }

  /** The state of the disks. Empty for all roles except an archive with a pool. Never waits. */
  default Optional<PoolInfo> poolInfo() {
    return Optional.empty();
  }

  /** The root of an archive's pool, whose space counts as the server's. Empty until it is open. */
  default Optional<Directory> poolRoot() {
    return Optional.empty();
  }

  /** Registers the metrics of the role. Called once, before {@link #start}. */
  default void registerMetrics(MeterRegistry registry) {}

  /** Brings running operations to a steady state, saves their progress, and stops them. */
  void stop() throws InterruptedException;
}

package io.backstay.server;

import io.backstay.model.CatalogMark;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.Stability;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * The interface that each role (catalog, storage, proxy, archive) implements: it answers requests.
 * Connections are handled by {@code Conversations}, which is the same for all roles. So a role
 * never sees a connection of another group, and the simulator can drive it over an in-memory
 * network.
 */
public interface RoleService {
  /**
   * Loads the durable state and resumes the operations that were running. The server accepts no
   * requests before this returns.
   */
  void start() throws IOException, InterruptedException;

  /**
   * Answers one command. Many threads call this at the same time. A {@link RefusedException}
   * becomes {@link Reply.Refused}; any other exception is logged and answered as a refusal of class
   * retry, and the connection stays.
   *
   * @param peer its certificate must allow the command, otherwise the role refuses with {@code
   *     not-authorised} (rule K5)
   */
  Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException;

  /**
   * Handles a connection whose next message is not a {@link Message.Request}, such as an image
   * transfer. If this throws, the connection is closed. If it returns, requests may follow.
   */
  default void converse(Channel channel, Message opening)
      throws RefusedException, IOException, InterruptedException {
    throw new RefusedException(
        RefusalCode.UNSUPPORTED,
        "this server does not take a " + opening.getClass().getSimpleName());
  }

  /** The state of the catalog. Other roles have only a copy and return nothing. */
  default Optional<CatalogMark> catalogMark() {
    return Optional.empty();
  }

  /** The servers in the catalog. Other roles have only a copy and return nothing. */
  default Optional<List<ServerRecord>> catalogServers() {
    return Optional.empty();
  }

  /**
   * Called before the server changes to another history of the group. The role puts aside, durably,
   * all data of histories that are not part of the new one's past (rule J4).
   */
  default void leaveFor(CatalogView view)
      throws RefusedException, IOException, InterruptedException {
    throw new RefusedException(
        Refusal.of(RefusalCode.UNSUPPORTED, "only an archive can put its data aside")
            .attempted("follow " + view.mark())
            .next("move the directory of this server away, then: backstay up --replace SERVER"));
  }

  /** Work that waits because the server crashed repeatedly (rule G6). */
  default List<Stability.Delayed> delayed() {
    return List.of();
  }

  /** Registers the metrics of the role. Called once, before {@link #start}. */
  default void measure(MeterRegistry registry) {}

  /** Stops the running operations in a steady state, with durable progress, and returns. */
  void stop() throws InterruptedException;
}

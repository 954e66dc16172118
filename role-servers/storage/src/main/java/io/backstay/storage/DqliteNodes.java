package io.backstay.storage;

import io.backstay.device.OtherWriters;
import io.backstay.dqlite.DqliteHomes;
import io.backstay.dqlite.NodeHome;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.server.GrantCheck;
import io.backstay.server.PathRefusal;
import io.backstay.wire.DqliteCommand;
import io.backstay.wire.DqliteExchange;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Predicate;

/**
 * The directories of dqlite nodes on this host, for recovering their cluster (rule P22).
 *
 * @param self name of this server
 */
record DqliteNodes(String self, GrantCheck grants, Approved approved) {

  interface Approved {
    boolean hasOne(Predicate<String> fits) throws IOException, InterruptedException;
  }

  Reply answer(DqliteCommand command) throws RefusedException, IOException, InterruptedException {
    if (!isPermitted(command.path())) {
      if (isOver(command)) return new Reply.Done();
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.PATH_NOT_APPROVED,
                  "no operator has approved %s; to approve it: backstay run approve ID"
                      .formatted(command.path()))
              .attempted("recover a dqlite node")
              .next("to find the ID: backstay run list --open"));
    }
    if (command instanceof DqliteCommand.PutAsideDqlite aside) requireApproved(aside);
    try {
      return new DqliteHomes(OtherWriters::of).answer(command);
    } catch (IOException e) {
      throw PathRefusal.unlessPassing(e, "recover a dqlite node");
    }
  }

  /**
   * Whether the command needs no approval. A run that was never approved has nothing to roll back.
   * A run that has installed all directories may be repeating the step because a reply was lost.
   */
  private static boolean isOver(DqliteCommand command) throws IOException {
    return switch (command) {
      case DqliteCommand.PutBackDqlite _ -> true;
      case DqliteCommand.InstallDqlite install ->
          !NodeHome.at(Path.of(install.path()), OtherWriters::of).isToInstall(install.run());
      default -> false;
    };
  }

  /** The operator may have approved either the directory or a link to it (rule U2). */
  private boolean isPermitted(String path) throws IOException, InterruptedException {
    Path home = home(path);
    return approved.hasOne(one -> home(one).equals(home));
  }

  private static Path home(String path) {
    try {
      return NodeHome.at(Path.of(path), OtherWriters::of).path();
    } catch (IOException e) {
      return Path.of(path);
    }
  }

  /** Checks the grant. No other step modifies the live directory. */
  private void requireApproved(DqliteCommand.PutAsideDqlite aside) throws RefusedException {
    DqliteExchange exchange = aside.exchange();
    String server = exchange.nodes().get(aside.node()).server();
    if (!server.equals(self))
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "that directory is on another server's host")
              .found("%s instead of %s".formatted(server, self)));
    if (aside.grant().isEmpty())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.GRANT_REQUIRED, "an operator must approve replacing the directories")
              .next("backstay run approve recover/" + exchange.cluster()));
    grants.check(
        aside.grant().get(),
        DqliteExchange.GRANT,
        exchange.cluster(),
        exchange.id(),
        aside.originalRunId());
  }
}

package io.backstay.storage;

import io.backstay.device.WriterDetector;
import io.backstay.dqlite.DqliteRecoveryHandler;
import io.backstay.dqlite.NodeDirectoryReplacer;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.server.GrantVerifier;
import io.backstay.server.PathErrors;
import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.wire.DqliteRecoveryCommand;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Predicate;

/** The directories of dqlite nodes on this host, for recovering their cluster. */
final class DqliteRecoveryService {
  private final String self;
  private final GrantVerifier grants;
  private final PathApprovalCheck approved;

  /**
   * @param self name of this server
   */
  DqliteRecoveryService(String self, GrantVerifier grants, PathApprovalCheck approved) {
    this.self = self;
    this.grants = grants;
    this.approved = approved;
  }

  interface PathApprovalCheck {
    boolean anyMatch(Predicate<String> matcher) throws IOException, InterruptedException;
  }

  Reply handle(DqliteRecoveryCommand command)
      throws BackstayException, IOException, InterruptedException {
    if (!isPermitted(command.path())) {
      if (isRecoveryOver(command)) return new Reply.Done();
      throw ErrorCode.PATH_NOT_APPROVED
          .exception(
              "no operator has approved %s; to approve it: backstay run approve ID"
                  .formatted(command.path()))
          .attempted("recover a dqlite node")
          .next("to find the ID: backstay run list --open");
    }
    if (command instanceof DqliteRecoveryCommand.QuarantineOldDirectory quarantine)
      requireApproved(quarantine);
    try {
      return new DqliteRecoveryHandler(WriterDetector::findWriter).handle(command);
    } catch (IOException e) {
      throw PathErrors.throwIfPermanent(e, "recover a dqlite node");
    }
  }

  /**
   * Whether the command needs no approval. A run that was never approved has nothing to roll back.
   * A run that has installed all directories may be repeating the step because a reply was lost.
   */
  private static boolean isRecoveryOver(DqliteRecoveryCommand command) throws IOException {
    return switch (command) {
      case DqliteRecoveryCommand.RollBackNodeDirectory _ -> true;
      case DqliteRecoveryCommand.InstallRecoveredDirectory install ->
          !NodeDirectoryReplacer.resolveAllowingMissing(
                  Path.of(install.path()), WriterDetector::findWriter)
              .isInstallPending(install.run());
      default -> false;
    };
  }

  /** The operator may have approved either the directory or a link to it. */
  private boolean isPermitted(String path) throws IOException, InterruptedException {
    Path home = home(path);
    return approved.anyMatch(permitted -> home(permitted).equals(home));
  }

  private static Path home(String path) {
    try {
      return NodeDirectoryReplacer.resolveAllowingMissing(Path.of(path), WriterDetector::findWriter)
          .path();
    } catch (IOException e) {
      return Path.of(path);
    }
  }

  /** Checks the grant. No other step modifies the live directory. */
  private void requireApproved(DqliteRecoveryCommand.QuarantineOldDirectory quarantine)
      throws BackstayException {
    DqliteDirectorySwap exchange = quarantine.exchange();
    String server = exchange.nodes().get(quarantine.node()).server();
    if (!server.equals(self))
      throw ErrorCode.BAD_INPUT
          .exception("that directory is on another server's host")
          .found("%s instead of %s".formatted(server, self));
    if (quarantine.grant().isEmpty())
      throw ErrorCode.GRANT_REQUIRED
          .exception("an operator must approve replacing the directories")
          .next("backstay run approve recover/" + exchange.cluster());
    grants.verify(
        quarantine.grant().get(),
        DqliteDirectorySwap.GRANT,
        exchange.cluster(),
        exchange.grantTarget(),
        quarantine.originalRunId());
  }
}

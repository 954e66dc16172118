package io.backstay.server;

import io.backstay.authority.Authority;
import io.backstay.model.Grant;
import io.backstay.model.MachineAccess;
import io.backstay.model.NodeList;
import io.backstay.model.Pass;
import io.backstay.model.PathPermission;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.SharedRetention;
import io.backstay.model.Signed;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogProof;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Checks signatures against the CA of the group (rules M3, K5).
 *
 * @param server name of this server
 * @param node this server's host
 */
public record GroupAuthority(Authority authority, String server, String node, Time time)
    implements RecordCheck, GrantCheck {
  @Override
  public ProtectionRecord check(Signed signed) throws RefusedException {
    return authority.verifyRecord(signed);
  }

  @Override
  public void checkCatalog(
      Reply.CatalogRecords records, Supplier<CatalogProof> expected, Optional<NodeList> known)
      throws RefusedException {
    authority.verifyCatalog(records, expected.get(), known);
  }

  @Override
  public Grant check(Signed signed, String command, String volume, String target, String operation)
      throws RefusedException {
    Grant grant = authority.verifyGrant(signed, time.now());
    String run = Command.Start.runOf(operation);
    boolean allows =
        grant.command().equals(command)
            && grant.volume().equals(volume)
            && grant.target().equals(target)
            && grant.run().equals(run)
            && grant.server().orElse(server).equals(server);
    if (allows) return grant;
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_AUTHORISED, "the grant is for a different operation")
            .attempted(words(command, volume, target, server, run))
            .found(
                "a grant for "
                    + words(
                        grant.command(),
                        grant.volume(),
                        grant.target(),
                        grant.server().orElse("any server"),
                        grant.run()))
            .next("run the command again to sign a grant for this exact operation"));
  }

  private static String words(
      String command, String volume, String target, String server, String run) {
    return "%s of %s %s on %s by run %s".formatted(command, volume, target, server, run);
  }

  @Override
  public void checkPath(Signed signed, String volume, String path) throws RefusedException {
    PathPermission permission = authority.verifyPaths(signed);
    if (permission.covers(volume, node, path)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_AUTHORISED, "no operator has approved this path")
            .attempted("use %s for %s".formatted(PathPermission.place(node, path), volume))
            .found(
                "a permission for %s to use %s"
                    .formatted(permission.volume(), String.join(", ", permission.paths())))
            .next("use the backstay command, which signs the authorisation"));
  }

  @Override
  public RetentionPolicy checkShared(Signed signed, String volume) throws RefusedException {
    SharedRetention shared = authority.verifyRetention(signed);
    if (shared.covers(volume)) return shared.policy();
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_AUTHORISED, "the policy applies to other volumes")
            .attempted("remove old points of " + volume)
            .found("a policy for " + shared.volumes()));
  }

  @Override
  public Pass checkPass(Signed signed) throws RefusedException {
    return authority.verifyPass(signed);
  }

  @Override
  public MachineAccess checkAccess(Signed signed) throws RefusedException {
    return authority.verifyAccess(signed);
  }
}

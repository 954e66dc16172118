package io.backstay.server;

import io.backstay.authority.SignatureVerifier;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.SharedRetention;
import io.backstay.model.SignedContent;
import io.backstay.model.VmBackupReadPermission;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.Optional;
import java.util.function.Supplier;

/** Checks signatures against the CA of the group. */
public final class GroupSignatureVerifier implements RecordVerifier, GrantVerifier {
  private final SignatureVerifier signatureVerifier;
  private final String server;
  private final String host;
  private final Env env;

  /**
   * @param server name of this server
   * @param host this server's host
   */
  public GroupSignatureVerifier(
      SignatureVerifier signatureVerifier, String server, String host, Env env) {
    this.signatureVerifier = signatureVerifier;
    this.server = server;
    this.host = host;
    this.env = env;
  }

  public SignatureVerifier signatureVerifier() {
    return signatureVerifier;
  }

  @Override
  public VolumeRecord verify(SignedContent signed) throws BackstayException {
    return signatureVerifier.verifyVolumeRecord(signed);
  }

  @Override
  public void verifyCatalog(
      Reply.CatalogRecords records,
      Supplier<CatalogDigest> expected,
      Optional<CatalogNodeList> known)
      throws BackstayException {
    signatureVerifier.verifyCatalog(records, expected.get(), known);
  }

  @Override
  public Grant verify(
      SignedContent signed, String command, String volume, String target, String operation)
      throws BackstayException {
    Grant grant = signatureVerifier.verifyGrant(signed, env.now());
    String run = Command.StartOperation.runIdOf(operation);
    boolean allows =
        grant.command().equals(command)
            && grant.volume().equals(volume)
            && grant.target().equals(target)
            && grant.run().equals(run)
            && grant.server().orElse(server).equals(server);
    if (allows) return grant;
    throw ErrorCode.NOT_AUTHORISED
        .exception("the grant is for a different operation")
        .attempted(describe(command, volume, target, server, run))
        .found(
            "a grant for "
                + describe(
                    grant.command(),
                    grant.volume(),
                    grant.target(),
                    grant.server().orElse("any server"),
                    grant.run()))
        .next("run the command again to sign a grant for this exact operation");
  }

  private static String describe(
      String command, String volume, String target, String server, String run) {
    return "%s of %s %s on %s by run %s".formatted(command, volume, target, server, run);
  }

  @Override
  public void verifyPathApproval(SignedContent signed, String volume, String path)
      throws BackstayException {
    PathPermission permission = signatureVerifier.verifyPathPermission(signed);
    if (permission.covers(volume, host, path)) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("no operator has approved this path")
        .attempted("use %s for %s".formatted(PathPermission.formatHostPath(host, path), volume))
        .found(
            "a permission for %s to use %s"
                .formatted(permission.volume(), String.join(", ", permission.paths())))
        .next("use the backstay command, which signs the authorisation");
  }

  @Override
  public RetentionPolicy verifySharedRetention(SignedContent signed, String volume)
      throws BackstayException {
    SharedRetention shared = signatureVerifier.verifyRetention(signed);
    if (shared.coversVolume(volume)) return shared.policy();
    throw ErrorCode.NOT_AUTHORISED
        .exception("the policy applies to other volumes")
        .attempted("remove old points of " + volume)
        .found("a policy for " + shared.volumes());
  }

  @Override
  public AccessToken verifyToken(SignedContent signed) throws BackstayException {
    return signatureVerifier.verifyToken(signed);
  }

  @Override
  public VmBackupReadPermission verifyVmAccess(SignedContent signed) throws BackstayException {
    return signatureVerifier.verifyVmReadPermission(signed);
  }
}

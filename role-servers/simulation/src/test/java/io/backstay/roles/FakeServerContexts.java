package io.backstay.roles;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.SharedRetention;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.server.GrantVerifier;
import io.backstay.server.PathClaimRegistry;
import io.backstay.server.RecordVerifier;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Cbor;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The parts of each server of an {@link InMemoryGroup}. Signatures are not checked. */
final class FakeServerContexts {
  private FakeServerContexts() {}

  static final RecordVerifier RECORDS = signed -> content(signed, VolumeRecord.class);

  static final GrantVerifier GRANTS =
      new GrantVerifier() {
        @Override
        public Grant verify(
            SignedContent signed, String command, String volume, String target, String operation)
            throws BackstayException {
          Grant grant = content(signed, Grant.class);
          boolean isSame = target.equals(grant.target()) || target.endsWith(":" + grant.target());
          if (grant.command().equals(command) && isSame) return grant;
          throw ErrorCode.NOT_AUTHORISED.exception("a grant for " + grant);
        }

        @Override
        public void verifyPathApproval(SignedContent signed, String volume, String path)
            throws BackstayException {
          List<String> paths = content(signed, PathPermission.class).paths();
          if (paths.stream().noneMatch(permitted -> permitted.endsWith(":" + path)))
            throw ErrorCode.NOT_AUTHORISED.exception("a permission for " + paths);
        }

        @Override
        public RetentionPolicy verifySharedRetention(SignedContent signed, String volume)
            throws BackstayException {
          SharedRetention shared = content(signed, SharedRetention.class);
          if (shared.coversVolume(volume)) return shared.policy();
          throw ErrorCode.NOT_AUTHORISED.exception("a policy for " + shared);
        }
      };

  private static <T> T content(SignedContent signed, Class<T> type) throws BackstayException {
    try {
      return Cbor.read(signed.content().toArray(), type);
    } catch (IOException e) {
      throw ErrorCode.NOT_AUTHORISED.exception(e.getMessage());
    }
  }

  static PathClaimRegistry pathClaims(MemoryDisk disk, ServerConfig config) throws IOException {
    return new PathClaimRegistry(
        disk.directory("/machine"), disk.devices(), config, disk.directory("/state"), List.of());
  }

  static ServerConfig config(Peer self, String host, String address, List<String> volumeRoots) {
    return new ServerConfig(
        "g",
        self.name(),
        self.role(),
        host,
        address,
        Optional.empty(),
        "",
        "/state",
        "",
        "",
        "",
        List.of("/restore"),
        volumeRoots,
        Optional.empty(),
        new ServerConfig.TransferLimits(16, InMemoryGroup.MIB, 5, 2),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }
}

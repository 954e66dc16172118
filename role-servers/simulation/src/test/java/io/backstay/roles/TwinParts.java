package io.backstay.roles;

import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.SharedRetention;
import io.backstay.model.Signed;
import io.backstay.server.GrantCheck;
import io.backstay.server.PathUses;
import io.backstay.server.RecordCheck;
import io.backstay.server.ServerConfig;
import io.backstay.twin.MemoryDisk;
import io.backstay.wire.Cbor;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The parts of each server of a {@link TwinGroup}. Signatures are not checked. */
final class TwinParts {
  private TwinParts() {}

  static final RecordCheck RECORDS = signed -> content(signed, ProtectionRecord.class);

  static final GrantCheck GRANTS =
      new GrantCheck() {
        @Override
        public Grant check(
            Signed signed, String command, String volume, String target, String operation)
            throws RefusedException {
          Grant grant = content(signed, Grant.class);
          boolean isSame = target.equals(grant.target()) || target.endsWith(":" + grant.target());
          if (grant.command().equals(command) && isSame) return grant;
          throw new RefusedException(RefusalCode.NOT_AUTHORISED, "a grant for " + grant);
        }

        @Override
        public void checkPath(Signed signed, String volume, String path) throws RefusedException {
          List<String> paths = content(signed, PathPermission.class).paths();
          if (paths.stream().noneMatch(one -> one.endsWith(":" + path)))
            throw new RefusedException(RefusalCode.NOT_AUTHORISED, "a permission for " + paths);
        }

        @Override
        public RetentionPolicy checkShared(Signed signed, String volume) throws RefusedException {
          SharedRetention shared = content(signed, SharedRetention.class);
          if (shared.covers(volume)) return shared.policy();
          throw new RefusedException(RefusalCode.NOT_AUTHORISED, "a policy for " + shared);
        }
      };

  private static <T> T content(Signed signed, Class<T> type) throws RefusedException {
    try {
      return Cbor.read(signed.content().toArray(), type);
    } catch (IOException e) {
      throw new RefusedException(RefusalCode.NOT_AUTHORISED, e.getMessage());
    }
  }

  static PathUses uses(MemoryDisk disk, ServerConfig config) throws IOException {
    return new PathUses(
        disk.directory("/machine"), disk.devices(), config, disk.directory("/state"), List.of());
  }

  static ServerConfig config(Peer self, String node, String address, List<String> volumeRoots) {
    return new ServerConfig(
        "g",
        self.name(),
        self.role(),
        node,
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
        new ServerConfig.Transfers(16, TwinGroup.MIB, 5, 2),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }
}

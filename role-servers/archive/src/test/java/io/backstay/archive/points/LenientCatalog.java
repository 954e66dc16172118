package io.backstay.archive.points;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/** Allows everything to be destroyed. There are no other servers and no clients. */
final class LenientCatalog implements ServerRpc {
  @Override
  public Reply call(String server, Command command) throws IOException {
    if (command instanceof Command.CheckDestroyAllowed) return new Reply.Done();
    if (command instanceof Command.ListVolumes) return new Reply.Volumes(List.of());
    throw new IOException("nobody is called");
  }

  @Override
  public CatalogView fetchCatalog() {
    List<ServerRecord> catalog = List.of(new ServerRecord("c0", Role.CATALOG, "n0", "c0:1", ""));
    return RecordFixtures.catalogView(
        new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
        "g",
        Instant.EPOCH,
        catalog,
        Map.of(),
        Map.of(),
        List.of());
  }
}

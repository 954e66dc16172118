package io.backstay.roles;

import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Revocations;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The other servers of a {@link TwinGroup}, called without a network. */
record TwinServers(Peer self, TwinGroup group) implements Servers {
  @Override
  public Reply call(String name, Command command) throws IOException, InterruptedException {
    if (command instanceof Command.MayDestroy asked) {
      if (group.isCatalogUnreachable) throw new UnreachableException("c0 is not there", null);
      return group.catalog.apply(asked);
    }
    if (command instanceof Command.MayResume && !group.isCatalogUnreachable)
      return group.cancelled.contains(command)
          ? new Reply.Refused(Refusal.of(RefusalCode.CANCELLED, "the run was cancelled"))
          : new Reply.Done();
    for (TwinGroup.Server server : group.all()) {
      if (server.self.name().equals(name) && server.service != null) {
        try {
          return server.service.answer(self, command);
        } catch (RefusedException e) {
          return new Reply.Refused(e.refusal());
        }
      }
    }
    throw new UnreachableException(name + " is not there", null);
  }

  @Override
  public CatalogView catalog() {
    List<ServerRecord> records = new ArrayList<>();
    records.add(new ServerRecord("c0", Role.CATALOG, "n0", "c0:1", ""));
    for (TwinGroup.Server server : group.all())
      records.add(
          new ServerRecord(
              server.self.name(), server.self.role(), server.node, server.address, ""));
    Map<String, ProtectionRecord> volumes = new HashMap<>();
    Map<String, Signed> signed = new HashMap<>();
    group.record.ifPresent(record -> {
      volumes.put(record.volume(), record);
      signed.put(record.volume(), TwinGroup.signed(record));
    });
    return new CatalogView(
        new CatalogMark(new History("0000000a", List.of()), 1),
        "g",
        Time.system().now(),
        records,
        volumes,
        signed,
        group.reservations,
        group.permitted,
        Revocations.NONE,
        group.isCatalogUnreachable,
        Optional.empty(),
        Optional.empty());
  }
}

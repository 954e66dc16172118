package io.backstay.roles;

import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.GroupHistory;
import io.backstay.model.RevocationList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The other servers of an {@link InMemoryGroup}, called without a network. */
record InMemoryServerRpc(Peer self, InMemoryGroup group) implements ServerRpc {
  @Override
  public Reply call(String name, Command command) throws IOException, InterruptedException {
    if (command instanceof Command.CheckDestroyAllowed asked) {
      if (group.isCatalogUnreachable) throw new UnreachableException("c0 is not there", null);
      return group.catalog.apply(asked);
    }
    if (command instanceof Command.ListSchedules && !group.isCatalogUnreachable)
      return new Reply.Schedules(group.schedules, Map.of());
    if (command instanceof Command.CheckResumeAllowed && !group.isCatalogUnreachable)
      return group.cancelled.contains(command)
          ? new Reply.Refused(ErrorInfo.of(ErrorCode.CANCELLED, "the run was cancelled"))
          : new Reply.Done();
    for (InMemoryGroup.Server server : group.servers()) {
      if (server.self.name().equals(name) && server.service != null) {
        try {
          return group.replyInterceptor.apply(server.service.handle(self, command));
        } catch (BackstayException e) {
          return new Reply.Refused(e.error());
        }
      }
    }
    throw new UnreachableException(name + " is not there", null);
  }

  @Override
  public CatalogView fetchCatalog() {
    List<ServerRecord> records = new ArrayList<>();
    records.add(new ServerRecord("c0", Role.CATALOG, "n0", "c0:1", ""));
    for (InMemoryGroup.Server server : group.servers())
      records.add(
          new ServerRecord(
              server.self.name(), server.self.role(), server.host, server.address, ""));
    Map<String, VolumeRecord> volumes = new HashMap<>();
    Map<String, SignedContent> signed = new HashMap<>();
    group.record.ifPresent(record -> {
      volumes.put(record.volume(), record);
      signed.put(record.volume(), InMemoryGroup.signed(record));
    });
    return new CatalogView(
        new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
        "g",
        Env.system().now(),
        records,
        volumes,
        signed,
        group.reservations,
        group.permitted,
        RevocationList.NONE,
        group.isCatalogUnreachable,
        Optional.empty(),
        Optional.empty());
  }
}

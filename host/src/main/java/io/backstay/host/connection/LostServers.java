package io.backstay.host.connection;

import io.backstay.client.status.HostFacts;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.ServerDirectory;
import io.backstay.host.supervisor.LostCatalog;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The servers on this host that no longer have their original directories (rule P1). */
public final class LostServers {

  private final String catalog;
  private final Map<String, HostFacts.Missing> missing = new LinkedHashMap<>();
  private final List<String> names = new ArrayList<>();

  private LostServers(String catalog) {
    this.catalog = catalog;
  }

  public static LostServers find(Layout layout, GroupFile group) throws IOException {
    LostServers lost = new LostServers(group.ownNode().orElseGet(group::catalog).name());
    Optional<LostCatalog.Lost> files = new LostCatalog(layout, group).look();
    if (files.isPresent()) {
      boolean isUnsupported = files.get().hasUnsupportedFormat();
      boolean isElsewhere = isUnsupported || new ServerDirectory(layout, lost.catalog).wasMounted();
      lost.missing.put(
          lost.catalog, new HostFacts.Missing(files.get().why(), isElsewhere, files.get().isOld()));
      if (!isUnsupported) lost.names.add(lost.catalog);
    }
    for (ServerRecord server : group.servers()) {
      if (lost.missing.containsKey(server.name()) || !ServerDirectory.isOf(server.role())) continue;
      ServerDirectory directory = new ServerDirectory(layout, server.name());
      Optional<Refusal> why = directory.look();
      if (why.isEmpty()) continue;
      boolean isElsewhere =
          why.get().code() == RefusalCode.ALREADY_RUNNING
              || why.get().code() == RefusalCode.UNSUPPORTED
              || directory.wasMounted()
              || isExchanged(layout, group, server.name());
      if (!isElsewhere) lost.names.add(server.name());
      // A running catalog still has the deleted files open.
      if (!server.name().equals(lost.catalog))
        lost.missing.put(server.name(), new HostFacts.Missing(why.get(), isElsewhere, false));
    }
    return lost;
  }

  /**
   * Whether the directory holds files that another server is missing, for example because two disks
   * were swapped. If that server still has its own files, these are just a copy.
   */
  private static boolean isExchanged(Layout layout, GroupFile group, String server)
      throws IOException {
    Optional<String> owner = new ServerDirectory(layout, server).otherOwner();
    if (owner.isEmpty()) return false;
    boolean isOfGroup =
        group.servers().stream().anyMatch(other -> other.name().equals(owner.get()));
    return !isOfGroup
        || owner.get().equals(server)
        || new ServerDirectory(layout, owner.get()).look().isPresent();
  }

  /** The servers whose files are gone, not just on an unmounted disk. */
  public List<String> names() {
    return List.copyOf(names);
  }

  Map<String, HostFacts.Missing> missing() {
    return Map.copyOf(missing);
  }
}

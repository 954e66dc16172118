package io.backstay.host.connection;

import io.backstay.client.status.HostInspection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.host.supervisor.CatalogLossHandler;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The servers on this host that no longer have their original directories. */
public final class LostServerDirectories {

  private final String catalog;
  private final Map<String, HostInspection.MissingServerFiles> missingDirectories =
      new LinkedHashMap<>();
  private final List<String> names = new ArrayList<>();

  private LostServerDirectories(String catalog) {
    this.catalog = catalog;
  }

  public static LostServerDirectories find(GroupLayout layout, GroupConfigFile group)
      throws IOException {
    LostServerDirectories lost =
        new LostServerDirectories(
            group.localCatalogNode().orElseGet(group::firstHostCatalogNode).name());
    Optional<CatalogLossHandler.Loss> files =
        new CatalogLossHandler(layout, group).detectLossIfStopped();
    if (files.isPresent()) {
      boolean isUnsupported = files.get().hasUnsupportedFormat();
      boolean isRemote =
          isUnsupported || new LostDirectoryCheck(layout, lost.catalog).wasOnSeparateDisk();
      lost.missingDirectories.put(
          lost.catalog,
          new HostInspection.MissingServerFiles(
              files.get().reason(), isRemote, files.get().isStale()));
      if (!isUnsupported) lost.names.add(lost.catalog);
    }
    for (ServerRecord server : group.servers()) {
      if (lost.missingDirectories.containsKey(server.name())
          || !LostDirectoryCheck.appliesTo(server.role())) continue;
      LostDirectoryCheck directory = new LostDirectoryCheck(layout, server.name());
      Optional<ErrorInfo> reason = directory.findStartupError();
      if (reason.isEmpty()) continue;
      boolean isRemote =
          reason.get().code() == ErrorCode.ALREADY_RUNNING
              || reason.get().code() == ErrorCode.UNSUPPORTED
              || directory.wasOnSeparateDisk()
              || isSwapped(layout, group, server.name());
      if (!isRemote) lost.names.add(server.name());
      // A running catalog still has the deleted files open.
      if (!server.name().equals(lost.catalog))
        lost.missingDirectories.put(
            server.name(), new HostInspection.MissingServerFiles(reason.get(), isRemote, false));
    }
    return lost;
  }

  /**
   * Whether the directory holds files that another server is missing, for example because two disks
   * were swapped. If that server still has its own files, these are just a copy.
   */
  private static boolean isSwapped(GroupLayout layout, GroupConfigFile group, String server)
      throws IOException {
    Optional<String> owner = new LostDirectoryCheck(layout, server).findOtherOwningServer();
    if (owner.isEmpty()) return false;
    boolean isOfGroup =
        group.servers().stream().anyMatch(other -> other.name().equals(owner.get()));
    return !isOfGroup
        || owner.get().equals(server)
        || new LostDirectoryCheck(layout, owner.get()).findStartupError().isPresent();
  }

  /** The servers whose files are gone, not just on an unmounted disk. */
  public List<String> names() {
    return List.copyOf(names);
  }

  Map<String, HostInspection.MissingServerFiles> missingDirectories() {
    return Map.copyOf(missingDirectories);
  }
}

package io.backstay.cli.host;

import io.backstay.cli.command.CliContext;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.util.List;

/** A host that joined the group, as seen by the first host. */
record JoinedHost(String name, List<ServerRecord> servers) {
  /**
   * @param attempted "remove h2 from the group"
   * @throws BackstayException if this is not the first host, or if the group has no such other host
   */
  static JoinedHost require(CliContext cliContext, String name, String attempted)
      throws BackstayException, IOException, InterruptedException {
    GroupConfigFile group = cliContext.requireRunningGroup();
    if (!group.isFirstHost())
      throw ErrorCode.WRONG_STATE
          .exception("this command must be run on the first host")
          .attempted(attempted)
          .next(
              "to list the hosts from there: ssh %s backstay host list"
                  .formatted(group.firstHostCatalogNode().addressHost()));
    List<ServerRecord> servers =
        cliContext.client().servers().list().stream()
            .filter(server -> server.host().equals(name))
            .toList();
    if (servers.isEmpty() || name.equals(group.host()))
      throw ErrorCode.UNKNOWN_SERVER
          .exception(
              name.equals(group.host())
                  ? "%s is this host, and it runs the catalog".formatted(name)
                  : "the group has no host '%s'".formatted(name))
          .attempted(attempted)
          .next("backstay host list");
    return new JoinedHost(name, servers);
  }
}

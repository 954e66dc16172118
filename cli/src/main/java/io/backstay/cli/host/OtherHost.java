package io.backstay.cli.host;

import io.backstay.cli.command.Shell;
import io.backstay.host.group.GroupFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.util.List;

/** A host that joined the group, as seen by the first host. */
record OtherHost(String name, List<ServerRecord> servers) {
  /**
   * @param attempted "remove h2 from the group"
   * @throws RefusedException if this is not the first host, or if the group has no such other host
   */
  static OtherHost find(Shell shell, String name, String attempted)
      throws RefusedException, IOException, InterruptedException {
    GroupFile group = shell.group();
    if (!group.isOfFirstHost())
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "this command must be run on the first host")
              .attempted(attempted)
              .next(
                  "to list the hosts from there: ssh %s backstay host list"
                      .formatted(group.catalog().host())));
    List<ServerRecord> servers =
        shell.client().servers().all().stream()
            .filter(server -> server.node().equals(name))
            .toList();
    if (servers.isEmpty() || name.equals(group.node()))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.UNKNOWN_SERVER,
                  name.equals(group.node())
                      ? "%s is this host, and it runs the catalog".formatted(name)
                      : "the group has no host '%s'".formatted(name))
              .attempted(attempted)
              .next("backstay host list"));
    return new OtherHost(name, servers);
  }
}

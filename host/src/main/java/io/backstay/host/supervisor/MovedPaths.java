package io.backstay.host.supervisor;

import io.backstay.authority.Authority;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.group.Operators;
import io.backstay.model.PathPermission;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a host that takes over from a lost host use the same volume paths (rules N8, U2). This is
 * safe because an operator approved these paths on the lost host, and the person who restored the
 * recovery kit here has the operator's key.
 */
final class MovedPaths {
  private static final Logger LOG = LoggerFactory.getLogger(MovedPaths.class);

  private MovedPaths() {}

  /**
   * @param records the catalog's records, which still list the servers on their previous host
   * @return signed permissions that the catalog is missing
   */
  static List<Command> permissions(Layout layout, GroupFile group, Reply.CatalogRecords records)
      throws IOException {
    // Without this check, a compromised catalog could get any host's paths signed for this host.
    if (!Files.exists(layout.formerHost())) return List.of();
    String lost = Files.readString(layout.formerHost());
    Map<String, String> hosts = new TreeMap<>();
    for (ServerRecord server : group.servers())
      records
          .server(server.name())
          .filter(known -> known.node().equals(lost))
          .ifPresent(known -> hosts.put(known.node(), server.node()));
    if (hosts.isEmpty()) return List.of();
    OperatorFiles operator = OperatorFiles.of(layout);
    Set<String> removed = new Operators(layout).list(group.group()).removed();
    Authority authority =
        Authority.load(group.group(), operator.ca()).withOperators(key -> !removed.contains(key));
    List<Command> permissions = new ArrayList<>();
    for (Signed signed : records.paths()) {
      try {
        PathPermission former = authority.verifyPaths(signed);
        List<String> here = former.paths().stream().map(place -> moved(place, hosts)).toList();
        if (here.equals(former.paths())) continue;
        permissions.add(
            new Command.PermitPaths(
                operator
                    .signing()
                    .load()
                    .sign(
                        new PathPermission(
                            group.group(), former.volume(), here, Optional.of(lost)))));
      } catch (RefusedException e) {
        LOG.warn("could not authorise the paths used on the previous host: {}", e.refusal());
      }
    }
    return permissions;
  }

  /**
   * @param place HOST:/absolute/path
   */
  private static String moved(String place, Map<String, String> hosts) {
    int colon = place.indexOf(':');
    String host = place.substring(0, colon);
    return PathPermission.place(hosts.getOrDefault(host, host), place.substring(colon + 1));
  }
}

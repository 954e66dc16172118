package io.backstay.host.supervisor;

import io.backstay.authority.SignatureVerifier;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.host.group.OperatorStore;
import io.backstay.model.BackstayException;
import io.backstay.model.PathPermission;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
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
 * Lets a host that takes over from a lost host use the same volume paths. This is safe because an
 * operator approved these paths on the lost host, and the person who restored the recovery kit here
 * has the operator's key.
 */
final class TakeoverPathApprover {
  private static final Logger LOG = LoggerFactory.getLogger(TakeoverPathApprover.class);

  private TakeoverPathApprover() {}

  /**
   * @param records the catalog's records, which still list the servers on their previous host
   * @return signed permissions that the catalog is missing
   */
  static List<Command> signPermissions(
      GroupLayout layout, GroupConfigFile group, Reply.CatalogRecords records) throws IOException {
    // Without this check, a compromised catalog could get any host's paths signed for this host.
    if (!Files.exists(layout.formerHostNameFile())) return List.of();
    String lost = Files.readString(layout.formerHostNameFile());
    Map<String, String> hosts = new TreeMap<>();
    for (ServerRecord server : group.servers())
      records
          .findServer(server.name())
          .filter(known -> known.host().equals(lost))
          .ifPresent(known -> hosts.put(known.host(), server.host()));
    if (hosts.isEmpty()) return List.of();
    OperatorCredentials operator = OperatorCredentials.ofFirstHostOperator(layout);
    Set<String> removed = new OperatorStore(layout).list(group.group()).removed();
    SignatureVerifier signatureVerifier =
        SignatureVerifier.load(group.group(), operator.ca())
            .restrictedToOperators(key -> !removed.contains(key));
    List<Command> permissions = new ArrayList<>();
    for (SignedContent signed : records.paths()) {
      try {
        PathPermission former = signatureVerifier.verifyPathPermission(signed);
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
      } catch (BackstayException e) {
        LOG.warn("could not authorise the paths used on the previous host: {}", e.error());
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
    return PathPermission.formatHostPath(
        hosts.getOrDefault(host, host), place.substring(colon + 1));
  }
}

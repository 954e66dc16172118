package io.backstay.diagnosis;

import io.backstay.model.Names;
import io.backstay.wire.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * A volume that exists on servers but is unknown to the catalog: the catalog has been replaced by
 * an older copy, or the volume was cleared while a server was unreachable.
 *
 * @param servers storage servers and archives that have the volume
 * @param isServed whether a storage server has the volume. If so, the volume was not cleared,
 *     because the storage server is cleared last
 */
public record UnknownVolume(String name, List<String> servers, boolean isServed) {
  public UnknownVolume {
    servers = List.copyOf(servers);
  }

  /**
   * @param known names of all volumes in the catalog
   * @param answers the replies, by server name
   */
  public static List<UnknownVolume> of(Set<String> known, Map<String, Reply.Volumes> answers) {
    Map<String, UnknownVolume> unknown = new TreeMap<>();
    for (Map.Entry<String, Reply.Volumes> answer : new TreeMap<>(answers).entrySet())
      for (Reply.VolumeFacts facts : answer.getValue().volumes()) {
        // Ignore proxies: their data is useless without an image.
        boolean isThere = facts.recordVersion() > 0 && facts.spool().isEmpty();
        // Quarantined copies are known and are left unchanged (rule J4).
        if (!isThere || known.contains(facts.volume()) || Names.isSetAside(facts.volume()))
          continue;
        UnknownVolume found = new UnknownVolume(facts.volume(), List.of(), false);
        unknown.put(
            facts.volume(),
            unknown
                .getOrDefault(facts.volume(), found)
                .at(answer.getKey(), facts.archive().isEmpty()));
      }
    return List.copyOf(unknown.values());
  }

  private UnknownVolume at(String server, boolean isStorage) {
    List<String> more = new ArrayList<>(servers);
    more.add(server);
    return new UnknownVolume(name, more, isServed || isStorage);
  }

  public Problem problem() {
    return new Problem(
        Problem.Kind.VOLUME_UNKNOWN,
        Problem.Subject.volume(name),
        Optional.empty(),
        List.of(
            "%s on %s is not in the catalog"
                .formatted(isServed ? "the volume" : "a backup", String.join(", ", servers))),
        new Remedy(
            Way.ADOPT,
            List.of(new Step.Adopt(name)),
            "",
            isServed
                ? ""
                : "no storage server has the volume. If it was cleared on purpose, adopt it"
                    + " and delete it again"),
        List.of(),
        List.of());
  }
}

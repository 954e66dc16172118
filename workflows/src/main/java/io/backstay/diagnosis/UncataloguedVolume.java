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
 * an older copy, or the volume was deleted while a server was unreachable.
 *
 * @param servers storage servers and archives that have the volume
 * @param isServed whether a storage server has the volume. If so, the volume was not deleted,
 *     because the storage server deletes it last
 */
public record UncataloguedVolume(String name, List<String> servers, boolean isServed) {
  public UncataloguedVolume {
    servers = List.copyOf(servers);
  }

  /**
   * @param known names of all volumes in the catalog
   * @param replies the replies, by server name
   */
  public static List<UncataloguedVolume> findAll(
      Set<String> known, Map<String, Reply.Volumes> replies) {
    Map<String, UncataloguedVolume> unknown = new TreeMap<>();
    for (Map.Entry<String, Reply.Volumes> reply : new TreeMap<>(replies).entrySet())
      for (Reply.VolumeInfo info : reply.getValue().volumes()) {
        // Ignore proxies: their data is useless without an image.
        boolean isThere = info.recordVersion() > 0 && info.spool().isEmpty();
        // Quarantined copies are known and are left unchanged.
        if (!isThere || known.contains(info.volume()) || Names.isQuarantined(info.volume()))
          continue;
        UncataloguedVolume found = new UncataloguedVolume(info.volume(), List.of(), false);
        unknown.put(
            info.volume(),
            unknown
                .getOrDefault(info.volume(), found)
                .withServer(reply.getKey(), info.archive().isEmpty()));
      }
    return List.copyOf(unknown.values());
  }

  private UncataloguedVolume withServer(String server, boolean isStorage) {
    List<String> more = new ArrayList<>(servers);
    more.add(server);
    return new UncataloguedVolume(name, more, isServed || isStorage);
  }

  public Problem toProblem() {
    return new Problem(
        Problem.Kind.VOLUME_UNKNOWN,
        Problem.Subject.volume(name),
        Optional.empty(),
        List.of(
            "%s on %s is not in the catalog"
                .formatted(isServed ? "the volume" : "a backup", String.join(", ", servers))),
        new Remedy(
            RemedyKind.ADOPT,
            List.of(new RemedyStep.Adopt(name)),
            "",
            isServed
                ? ""
                : "no storage server has the volume. If it was deleted on purpose, adopt it"
                    + " and delete it again"),
        List.of(),
        List.of());
  }
}

package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Paths that servers may use for one volume (rule U2), signed by an operator. It does not expire,
 * so that a recovery can use the paths again. It does not allow to destroy data: see {@link Grant}.
 *
 * @param paths each as NODE:/absolute/path
 * @param movedFrom the lost host that had these paths, if a takeover permitted them (rule N8)
 */
public record PathPermission(
    String group,
    String volume,
    List<String> paths,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> movedFrom) {
  public PathPermission(String group, String volume, List<String> paths) {
    this(group, volume, paths, Optional.empty());
  }

  public PathPermission {
    Objects.requireNonNull(group, "group");
    Names.require("volume", volume);
    paths = List.copyOf(paths);
  }

  public boolean covers(String ofVolume, String node, String path) {
    return volume.equals(ofVolume) && paths.contains(place(node, path));
  }

  /** NODE:/absolute/path. */
  public static String place(String node, String path) {
    return node + ":" + path;
  }
}

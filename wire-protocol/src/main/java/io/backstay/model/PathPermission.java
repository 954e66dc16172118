package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * An operator's signed permission for servers to use certain paths for one volume. The permission
 * never expires, so that a recovery can use the paths again. It does not allow destroying data: see
 * {@link Grant}.
 *
 * @param paths each as HOST:/absolute/path
 * @param movedFrom the lost host that owned these paths, if the permission comes from a takeover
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
    Names.requireValid("volume", volume);
    paths = List.copyOf(paths);
  }

  public boolean covers(String ofVolume, String host, String path) {
    return volume.equals(ofVolume) && paths.contains(formatHostPath(host, path));
  }

  /** Formats a path as HOST:/absolute/path. */
  public static String formatHostPath(String host, String path) {
    return host + ":" + path;
  }
}

package io.backstay.model;

import java.util.Objects;

/**
 * A retention policy for all volumes whose names match a pattern, including volumes added later. An
 * operator signs it, and the archive checks the signature each time it removes points under this
 * policy. A volume's own policy takes precedence.
 *
 * @param volumes in the format of {@link Names#selectorPattern}
 */
public record SharedRetention(String group, String volumes, RetentionPolicy policy) {
  public SharedRetention {
    Objects.requireNonNull(group, "group");
    Objects.requireNonNull(volumes, "volumes");
    Objects.requireNonNull(policy, "policy");
  }

  public boolean coversVolume(String volume) {
    return Names.selectorPattern(volumes).matcher(volume).matches();
  }
}

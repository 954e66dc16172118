package io.backstay.administration;

import io.backstay.command.ServerPath;
import io.backstay.model.Names;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A volume that {@code volume add} was asked for.
 *
 * @param device empty if Backstay creates the data file
 */
record NewVolume(String name, Optional<String> device) {
  private static final Pattern NAMED = Pattern.compile("([^/:=]+)=(.+)");

  /**
   * Checks the whole command line, so that a mistake in it adds no volume at all.
   *
   * @throws IllegalArgumentException with a message for the user
   */
  static List<NewVolume> of(List<String> names, Optional<String> device, List<String> devices) {
    if (names.isEmpty() && devices.isEmpty())
      throw new IllegalArgumentException("give the NAME of the new volume, or --devices");
    if (!devices.isEmpty() && (!names.isEmpty() || device.isPresent()))
      throw new IllegalArgumentException(
          "--devices takes no other names and no --device; to choose a name, write NAME=PATH");
    if (names.size() > 1 && device.isPresent())
      throw new IllegalArgumentException(
          "--device is for a single volume; for several, write --devices NAME=PATH NAME=PATH");
    List<NewVolume> all =
        devices.isEmpty()
            ? names.stream().map(name -> new NewVolume(name, device)).toList()
            : devices.stream().map(NewVolume::at).toList();
    Set<String> taken = new HashSet<>();
    for (NewVolume one : all)
      if (!taken.add(one.name))
        throw new IllegalArgumentException(
            "two volumes would be named '%s'; to choose names, write --devices NAME=PATH"
                .formatted(one.name));
    return all;
  }

  private static NewVolume at(String text) {
    Matcher named = NAMED.matcher(text);
    String path = new ServerPath().convert(named.matches() ? named.group(2) : text);
    String name =
        named.matches()
            ? named.group(1)
            : path.substring(path.lastIndexOf('/') + 1)
                .replaceFirst("\\.[A-Za-z][A-Za-z0-9]*$", "");
    try {
      return new NewVolume(Names.requireNew("volume", name), Optional.of(path));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "%s; to choose a name, write NAME=%s".formatted(e.getMessage(), path), e);
    }
  }
}

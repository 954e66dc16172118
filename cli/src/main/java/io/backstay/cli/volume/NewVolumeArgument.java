package io.backstay.cli.volume;

import io.backstay.cli.command.ServerPathConverter;
import io.backstay.model.Names;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A volume requested with {@code volume add}.
 *
 * @param device empty if Backstay creates the data file
 */
record NewVolumeArgument(String name, Optional<String> device) {
  private static final Pattern NAMED = Pattern.compile("([^/:=]+)=(.+)");

  /**
   * Validates the whole command line, so that no volume is added if it contains a mistake.
   *
   * @throws IllegalArgumentException with a message for the user
   */
  static List<NewVolumeArgument> parseAll(
      List<String> names, Optional<String> device, List<String> devices) {
    if (names.isEmpty() && devices.isEmpty())
      throw new IllegalArgumentException("specify the NAME of the new volume, or use --devices");
    if (!devices.isEmpty() && (!names.isEmpty() || device.isPresent()))
      throw new IllegalArgumentException(
          "--devices cannot be combined with a NAME argument or --device; to choose a name,"
              + " use NAME=PATH");
    if (names.size() > 1 && device.isPresent())
      throw new IllegalArgumentException(
          "--device takes a single volume; for several, use --devices NAME=PATH NAME=PATH");
    List<NewVolumeArgument> all =
        devices.isEmpty()
            ? names.stream().map(name -> new NewVolumeArgument(name, device)).toList()
            : devices.stream().map(NewVolumeArgument::ofDevice).toList();
    Set<String> taken = new HashSet<>();
    for (NewVolumeArgument argument : all)
      if (!taken.add(argument.name))
        throw new IllegalArgumentException(
            "two volumes would be named '%s'; to choose names, use --devices NAME=PATH"
                .formatted(argument.name));
    return all;
  }

  private static NewVolumeArgument ofDevice(String text) {
    Matcher named = NAMED.matcher(text);
    String path = new ServerPathConverter().convert(named.matches() ? named.group(2) : text);
    String name =
        named.matches()
            ? named.group(1)
            : path.substring(path.lastIndexOf('/') + 1)
                .replaceFirst("\\.[A-Za-z][A-Za-z0-9]*$", "");
    try {
      return new NewVolumeArgument(
          Names.requireValidUnquarantined("volume", name), Optional.of(path));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "%s; to choose a name, use NAME=%s".formatted(e.getMessage(), path), e);
    }
  }
}

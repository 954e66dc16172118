package io.backstay.model;

import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.zip.CRC32C;

/**
 * Rules for names of volumes, servers and groups. Names are also used in file names, workflow ids
 * and metric labels, so only a small set of characters is allowed.
 */
public final class Names {
  public static final int CHARACTERS_MAX = 63;
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_-]{0,62}");

  /** The name of a copy that an archive has quarantined, such as "vol0~3f2a9c01". */
  private static final Pattern QUARANTINED_NAME =
      Pattern.compile(NAME.pattern() + "~[0-9a-f-]{1,20}");

  /** Selects the volumes of a virtual machine; see {@link #selectorPattern}. */
  public static final String VM = "vm:";

  /** The endings of a VM's volumes: its definition, or one of libvirt's names for disks. */
  private static final String TARGETS =
      "-(?:definition|(?:[vsh]d|xvd|ubd)[a-z]{1,3}|nvme\\d+n\\d+)";

  private static final String QUARANTINE_SEPARATOR = "~";

  private static final int SHOWN_MAX = 10;

  private Names() {}

  /**
   * Checks the name of a volume, server, host or group: 1 to 63 letters, digits, {@code _} and
   * {@code -}, beginning with a letter or digit.
   *
   * @param what description for the message, such as "volume"
   * @throws IllegalArgumentException with a message that explains which names are valid
   */
  public static String requireValid(String what, String name) {
    return name != null && QUARANTINED_NAME.matcher(name).matches()
        ? name
        : requireValidUnquarantined(what, name);
  }

  /** Like {@link #requireValid}, but does not accept the name of a quarantined copy. */
  public static String requireValidUnquarantined(String what, String name) {
    if (name == null || !NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "'%s' is not a valid %s name: use 1 to 63 letters, digits, '_' or '-', starting with a letter or digit"
              .formatted(name, what));
    }
    return name;
  }

  /** The original volume name of a quarantined copy. Any other name is returned unchanged. */
  public static String nameBeforeQuarantine(String name) {
    int end = name.indexOf(QUARANTINE_SEPARATOR);
    return end < 0 ? name : name.substring(0, end);
  }

  public static boolean isQuarantined(String name) {
    return name.contains(QUARANTINE_SEPARATOR);
  }

  /**
   * Matches the names of the selected volumes.
   *
   * @param wanted names, separated by commas; {@code *} matches any characters, and {@code vm:web}
   *     matches the volumes of one virtual machine, including those of disks attached later
   */
  public static Pattern selectorPattern(String wanted) {
    return Pattern.compile(
        Pattern.compile(",")
            .splitAsStream(wanted)
            .map(name -> expression(name.strip()))
            .collect(Collectors.joining("|")));
  }

  private static String expression(String name) {
    if (name.startsWith(VM)) return expression(name.substring(VM.length())) + TARGETS;
    return Pattern.quote(name).replace("*", "\\E.*\\Q");
  }

  /** Whether {@code vm:NAME} selects the volume of a disk with this target. */
  public static boolean isSelectableVmDiskName(String target) {
    return ("-" + target).matches(TARGETS);
  }

  /** Whether the selection may match more than one volume. */
  public static boolean isMultiVolumeSelector(String wanted) {
    return wanted.contains("*") || wanted.contains(",") || wanted.startsWith(VM);
  }

  /** The literal names (no {@code *}) in the selection that match no volume, such as typos. */
  public static List<String> unmatchedLiterals(String wanted, Collection<String> volumes) {
    return Pattern.compile(",")
        .splitAsStream(wanted)
        .map(String::strip)
        .filter(name -> !name.isEmpty() && !name.contains("*") && !volumes.contains(name))
        .filter(name ->
            !name.startsWith(VM)
                || volumes.stream().noneMatch(selectorPattern(name).asMatchPredicate()))
        .distinct()
        .toList();
  }

  /**
   * Shortens an overlong name to a prefix plus a checksum. The same name always gives the same
   * result, and different names give different results.
   *
   * @param charactersMax must be greater than 9
   */
  public static String shortenWithChecksum(String name, int charactersMax) {
    if (name.length() <= charactersMax) return name;
    CRC32C sum = new CRC32C();
    sum.update(name.getBytes(StandardCharsets.UTF_8));
    return "%s-%08x".formatted(name.substring(0, charactersMax - 9), sum.getValue());
  }

  /** The first few names for a message, such as "a, b, c and 480 more". */
  public static String formatFirstFew(List<String> names) {
    if (names.size() <= SHOWN_MAX) return String.join(", ", names);
    return "%s and %d more"
        .formatted(String.join(", ", names.subList(0, SHOWN_MAX)), names.size() - SHOWN_MAX);
  }
}

package io.backstay.cli.manual;

import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.IDefaultValueProvider;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.PropertiesDefaultProvider;

/**
 * Reads default options from a file. {@code rate-limit=100MiB/s} applies to all commands with that
 * option; {@code backstay.backup.full.rate-limit=50MiB/s} applies to one command. The command line
 * takes precedence.
 */
public final class DefaultOptionsFile {
  /**
   * Options that permit data loss. The user must specify them each time, after seeing what will be
   * lost.
   */
  private static final Set<String> FORBIDDEN_OPTIONS =
      Set.of("yes", "overwrite", "delete-data", "accept-gap");

  private DefaultOptionsFile() {}

  /** The value of BACKSTAY_DEFAULTS, else a file below XDG_CONFIG_HOME or ~/.config. */
  public static Path path(Map<String, String> environment) {
    String named = environment.getOrDefault("BACKSTAY_DEFAULTS", "");
    if (!named.isBlank()) return Path.of(named);
    String home = environment.getOrDefault("HOME", System.getProperty("user.home"));
    String above = environment.getOrDefault("XDG_CONFIG_HOME", "");
    return (above.isBlank() ? Path.of(home, ".config") : Path.of(above))
        .resolve("backstay/defaults.properties");
  }

  /**
   * Reads the file.
   *
   * @param commands the complete command tree, used to detect unknown names
   * @throws IllegalArgumentException if the file belongs to another user, or contains an unknown
   *     option or one that permits data loss
   * @throws IOException if it cannot be read
   */
  public static IDefaultValueProvider read(Path file, CommandLine commands) throws IOException {
    requireTrustedOwner(file);
    Properties properties = new Properties();
    try (Reader in = Files.newBufferedReader(file)) {
      properties.load(in);
    }
    Set<String> known = new TreeSet<>();
    collect(commands, known);
    for (String key : properties.stringPropertyNames()) {
      String option = key.substring(key.lastIndexOf('.') + 1);
      if (FORBIDDEN_OPTIONS.contains(option))
        throw new IllegalArgumentException(
            "%s: --%s confirms data loss and cannot be set as a default".formatted(file, option));
      if (!known.contains(key))
        throw new IllegalArgumentException(
            "%s: no command has the option '%s'".formatted(file, key));
    }
    return new PropertiesDefaultProvider(properties);
  }

  /** Under sudo, HOME may belong to an ordinary user, who could then set root's options. */
  private static void requireTrustedOwner(Path file) throws IOException {
    String owner = Files.getOwner(file).getName();
    if (owner.equals("root") || owner.equals(System.getProperty("user.name"))) return;
    throw new IllegalArgumentException(
        "%s belongs to %s, so its default options do not apply to you; set HOME or BACKSTAY_DEFAULTS"
            .formatted(file, owner));
  }

  private static void collect(CommandLine command, Set<String> names) {
    String above = command.getCommandSpec().qualifiedName(".") + ".";
    Set<String> mine =
        command.getCommandSpec().options().stream()
            .filter(option -> !option.inherited())
            .map(OptionSpec::longestName)
            .map(name -> name.replaceFirst("^-+", ""))
            .collect(Collectors.toSet());
    for (String name : mine) {
      names.add(name);
      names.add(above + name);
    }
    for (CommandLine below : command.getSubcommands().values()) collect(below, names);
  }
}

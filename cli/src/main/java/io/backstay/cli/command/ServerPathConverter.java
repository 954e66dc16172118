package io.backstay.cli.command;

import java.nio.file.Path;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;

/**
 * Converts a path on the command line to one that a server understands. A relative path without a
 * host is resolved against the current directory of this process.
 */
public final class ServerPathConverter implements ITypeConverter<String> {
  private static final Pattern WITH_HOST = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_-]*:.*");

  @Override
  public String convert(String text) {
    boolean asItIs = text.isBlank() || text.startsWith("/") || WITH_HOST.matcher(text).matches();
    return asItIs ? text : Path.of(text).toAbsolutePath().normalize().toString();
  }
}

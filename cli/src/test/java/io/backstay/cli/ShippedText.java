package io.backstay.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A string in the main code, or a line of the console, an alert or a unit file.
 *
 * @param text has {@code %s} in place of each value that is computed at run time
 */
record ShippedText(String file, String text) {
  /** Comments and characters are matched only so that the quotes in them are skipped. */
  private static final Pattern JAVA_TOKEN =
      Pattern.compile(
          "//[^\n]*|/\\*.*?\\*/|'(?:[^'\\\\]|\\\\.)++'"
              + "|\"\"\"(?<block>.*?)\"\"\"|\"(?<string>(?:[^\"\\\\]++|\\\\.)*+)\"",
          Pattern.DOTALL);

  private static final Pattern CONCATENATED_VALUE = Pattern.compile("\\+[\\w\\s.()+]+\\+");
  private static final Pattern CONSOLE_COMMAND = Pattern.compile("commandLine\\(('[^)]*)\\)");

  static List<ShippedText> readAll(Path root) throws IOException {
    List<ShippedText> texts = new ArrayList<>();
    List<Path> directories = mainDirectories(root);
    directories.add(root.resolve("deployment"));
    for (Path directory : directories)
      try (Stream<Path> files = Files.walk(directory)) {
        for (Path file : files.filter(Files::isRegularFile).toList())
          read(file)
              .forEach(text -> texts.add(new ShippedText(file.getFileName().toString(), text)));
      }
    return texts;
  }

  /** Modules can be nested. */
  private static List<Path> mainDirectories(Path module) throws IOException {
    List<Path> directories = new ArrayList<>();
    if (Files.isDirectory(module.resolve("src/main"))) directories.add(module.resolve("src/main"));
    try (Stream<Path> children = Files.list(module)) {
      for (Path child : children.toList())
        if (Files.exists(child.resolve("pom.xml"))) directories.addAll(mainDirectories(child));
    }
    return directories;
  }

  private static Stream<String> read(Path file) throws IOException {
    String name = file.getFileName().toString();
    return switch (name.substring(name.lastIndexOf('.') + 1)) {
      case "java" -> javaStrings(Files.readString(file)).stream().flatMap(String::lines);
      case "js" -> scriptLines(Files.readString(file));
      case "html", "json", "yml", "service" -> Files.readString(file).lines();
      default -> Stream.empty();
    };
  }

  /** Joins the literals of each concatenation. */
  static List<String> javaStrings(String source) {
    List<String> strings = new ArrayList<>();
    int previousEnd = 0;
    for (Matcher token = JAVA_TOKEN.matcher(source); token.find(); ) {
      String literal = token.group("block") != null ? token.group("block") : token.group("string");
      if (literal == null) continue;
      String text = literal.replaceAll("\\\\\n *", "").replaceAll("\\\\n|%n", "\n");
      String between = source.substring(previousEnd, token.start()).strip();
      if (between.equals("+")) text = strings.removeLast() + text;
      else if (CONCATENATED_VALUE.matcher(between).matches())
        text = strings.removeLast() + "%s" + text;
      strings.add(text);
      previousEnd = token.end();
    }
    return strings;
  }

  /** The console also assembles commands from words: {@code commandLine('vm', 'add', name)}. */
  private static Stream<String> scriptLines(String source) {
    Stream<String> assembled =
        CONSOLE_COMMAND
            .matcher(source)
            .results()
            .map(call ->
                Stream.of(call.group(1).split(",\\s*"))
                    .map(argument -> argument.matches("'.*'") ? argument.replace("'", "") : "%s")
                    .collect(Collectors.joining(" ", "backstay ", "")));
    return Stream.concat(assembled, source.replaceAll("\\$\\{[^}]*}", "%s").lines());
  }
}

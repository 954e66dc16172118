package io.backstay.cli.terminal;

import java.util.List;
import java.util.Map;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.CommandSpec;

/**
 * The help text of a command. Examples are never wrapped, because people copy them. A list of
 * commands shows the complete first sentence of each description, and the top-level list is grouped
 * under headings.
 */
public final class HelpPage extends Help {
  private static final int GAP = 2;

  /** Top-level commands under one heading. */
  public record Section(String heading, List<String> commands) {
    private Section(String heading, String commands) {
      this(heading, List.of(commands.split(" ")));
    }
  }

  /** The most used sections and commands come first. */
  public static final List<Section> SECTIONS =
      List.of(
          new Section("Everyday", "status doctor backup restore verify console check up down demo"),
          new Section("Data", "volume vm snapshot point file export apply merge"),
          new Section("Copies", "replicate synchronize replica bucket"),
          new Section("Automation", "config policy schedule retention run notify"),
          new Section("Failures", "recover repair kick drill"),
          new Section("Servers", "host join server disk object catalog group kit temporal"),
          new Section("Tools", "tool dqlite"));

  public HelpPage(CommandSpec command, ColorScheme colors) {
    super(command, colors);
  }

  /** Footers contain only examples. */
  @Override
  public String footerHeading(Object... params) {
    int lines = commandSpec().usageMessage().footer().length;
    return lines == 0 ? "" : "%nExample%s:%n".formatted(lines == 1 ? "" : "s");
  }

  @Override
  public String footer(Object... params) {
    StringBuilder lines = new StringBuilder();
    for (String line : commandSpec().usageMessage().footer())
      lines.append(line).append(System.lineSeparator());
    return lines.toString();
  }

  @Override
  public String commandListHeading(Object... params) {
    return isTopLevel() ? "" : super.commandListHeading(params);
  }

  @Override
  public String commandList(Map<String, Help> commands) {
    if (!isTopLevel()) return rows(List.copyOf(commands.keySet()), commands);
    StringBuilder list = new StringBuilder();
    for (Section section : SECTIONS) {
      // With "--help restore", only the restore command is loaded.
      List<String> shown = section.commands().stream().filter(commands::containsKey).toList();
      if (!shown.isEmpty())
        list.append("%n%s:%n".formatted(section.heading())).append(rows(shown, commands));
    }
    return list.toString();
  }

  private boolean isTopLevel() {
    return commandSpec().parent() == null;
  }

  private String rows(List<String> shown, Map<String, Help> commands) {
    int names = GAP + GAP + commands.keySet().stream().mapToInt(String::length).max().orElse(0);
    int width = commandSpec().usageMessage().width() - names;
    StringBuilder list = new StringBuilder();
    for (String name : shown) {
      list.append(" ".repeat(GAP)).append(name).append(" ".repeat(names - GAP - name.length()));
      int used = 0;
      for (String word : firstSentence(commands.get(name)).split(" ")) {
        if (used > 0 && used + 1 + word.length() > width) {
          list.append(System.lineSeparator()).append(" ".repeat(names));
          used = 0;
        }
        if (used > 0) list.append(' ');
        list.append(word);
        used += word.length() + (used > 0 ? 1 : 0);
      }
      list.append(System.lineSeparator());
    }
    return list.toString();
  }

  private static String firstSentence(Help help) {
    String[] description = help.commandSpec().usageMessage().description();
    if (description.length == 0) return "";
    int end = description[0].indexOf(". ");
    return end < 0 ? description[0] : description[0].substring(0, end + 1);
  }
}

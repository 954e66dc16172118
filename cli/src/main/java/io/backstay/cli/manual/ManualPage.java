package io.backstay.cli.manual;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/** Converts the help of a command to the format of {@code man}: see man(7). */
final class ManualPage {
  private final CommandSpec command;
  private final String name;

  ManualPage(CommandLine command) {
    this.command = command.getCommandSpec();
    this.name = this.command.qualifiedName("-");
  }

  String fileName() {
    return name + ".1";
  }

  String render() {
    UsageMessageSpec help = command.usageMessage();
    String description = String.join(" ", help.description());
    StringBuilder page = new StringBuilder();
    page.append(".TH \"%s\" 1 \"\" Backstay\n".formatted(name.toUpperCase(java.util.Locale.ROOT)));
    section(page, "NAME", plain(name) + " \\- " + plain(firstSentence(description)));
    String synopsis = new Help(command, Help.defaultColorScheme(Help.Ansi.OFF)).synopsis(0).strip();
    section(page, "SYNOPSIS", verbatim(List.of(synopsis.split("\n"))));
    section(page, "DESCRIPTION", plain(description));
    section(page, "ARGUMENTS", arguments(command.positionalParameters().stream()));
    section(page, "OPTIONS", arguments(command.options().stream()));
    section(
        page,
        "COMMANDS",
        visibleSubcommands(command.commandLine()).stream()
            .map(below -> entry(below.getCommandSpec()))
            .collect(Collectors.joining()));
    if (help.footer().length > 0) section(page, "EXAMPLES", verbatim(List.of(help.footer())));
    return page.toString();
  }

  static List<CommandLine> visibleSubcommands(CommandLine command) {
    return command.getSubcommands().values().stream()
        .filter(below -> !below.getCommandSpec().usageMessage().hidden())
        .toList();
  }

  private static void section(StringBuilder page, String title, String text) {
    if (!text.isBlank())
      page.append(".SH ").append(title).append('\n').append(text.strip()).append('\n');
  }

  private static String firstSentence(String description) {
    int end = description.indexOf(". ");
    return (end < 0 ? description : description.substring(0, end)).replaceFirst("\\.$", "");
  }

  private static String arguments(Stream<? extends ArgSpec> arguments) {
    return arguments
        .filter(argument -> !argument.hidden())
        .map(argument ->
            ".TP\n\\fB%s\\fR\n%s\n"
                .formatted(plain(label(argument)), plain(String.join(" ", argument.description()))))
        .collect(Collectors.joining());
  }

  private static String label(ArgSpec argument) {
    return switch (argument) {
      case OptionSpec option ->
          String.join(", ", option.names())
              + (option.arity().max() == 0 ? "" : " " + option.paramLabel());
      case PositionalParamSpec parameter -> parameter.paramLabel();
      default -> throw new IllegalStateException(argument.toString());
    };
  }

  private static String entry(CommandSpec below) {
    return ".TP\n\\fB%s\\fR\n%s\n"
        .formatted(
            plain(below.qualifiedName("-") + "(1)"),
            plain(firstSentence(String.join(" ", below.usageMessage().description())) + "."));
  }

  private static String verbatim(List<String> lines) {
    return ".nf\n"
        + lines.stream().map(ManualPage::plain).collect(Collectors.joining("\n"))
        + "\n.fi";
  }

  /**
   * Escapes backslashes, leading dots, and hyphens (so that options can be copied from the page).
   */
  private static String plain(String text) {
    String escaped = text.replace("\\", "\\e").replace("-", "\\-").replace("%n", " ");
    return escaped.startsWith(".") || escaped.startsWith("'") ? "\\&" + escaped : escaped;
  }
}

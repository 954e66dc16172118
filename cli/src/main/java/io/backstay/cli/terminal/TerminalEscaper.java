package io.backstay.cli.terminal;

/**
 * Makes text safe for terminals and logs. Labels, names and run ids are untrusted, and control
 * characters in them could clear the screen or forge lines. So these characters are shown as {@code
 * \}{@code u001b}.
 */
public final class TerminalEscaper {
  private TerminalEscaper() {}

  /** Escapes multi-line text. */
  public static String escapeText(String text) {
    return escaped(text, true);
  }

  /** Escapes single-line text, such as a table cell or a log message. */
  public static String escapeLine(String text) {
    return escaped(text, false);
  }

  private static String escaped(String text, boolean lines) {
    int first = 0;
    while (first < text.length() && isHarmless(text.charAt(first), lines)) first++;
    if (first == text.length()) return text;
    StringBuilder escaped = new StringBuilder(text.length() + 16).append(text, 0, first);
    for (int i = first; i < text.length(); i++) {
      char c = text.charAt(i);
      if (isHarmless(c, lines)) escaped.append(c);
      else escaped.append("\\u%04x".formatted((int) c));
    }
    return escaped.toString();
  }

  private static boolean isHarmless(char c, boolean lines) {
    if (c == '\n') return lines;
    // Bidirectional control characters could disguise the text that follows them.
    boolean turns = c >= '\u202a' && c <= '\u202e' || c >= '\u2066' && c <= '\u2069';
    return c == '\t' || !Character.isISOControl(c) && !turns;
  }
}

package io.backstay.cli.terminal;

import java.io.PrintStream;

/** The last line of a terminal, which is overwritten to show progress. */
public final class TerminalLine {
  private static final String ESCAPE = "\u001b[";

  /** Turns off line wrap, so that an overlong line does not scroll the terminal at each update. */
  private static final String DO_NOT_WRAP = ESCAPE + "?7l";

  private static final String WRAP = ESCAPE + "?7h";
  private static final String CLEAR_THE_REST = ESCAPE + "K";

  private final PrintStream out;
  private boolean drawn;

  public TerminalLine(PrintStream out) {
    this.out = out;
  }

  /** Put the most important text first, because a narrow terminal truncates the line. */
  public void draw(String text) {
    out.print("\r" + DO_NOT_WRAP + TerminalEscaper.escapeLine(text) + CLEAR_THE_REST + WRAP);
    out.flush();
    drawn = true;
  }

  /** Prints a complete message, which stays on the screen. */
  void printMessage(String text) {
    out.println("\r" + TerminalEscaper.escapeLine(text) + CLEAR_THE_REST);
    drawn = false;
  }

  /** Ends the line, so that it stays on the screen. */
  public void finish() {
    if (drawn) out.println();
    drawn = false;
  }
}

package io.backstay.workflow.core;

import java.nio.charset.StandardCharsets;

/**
 * Shortens text to one line for Temporal's web UI and search attributes. Temporal terminates a run
 * if such a text is too long.
 */
public final class SummaryTruncator {
  private static final int BYTES_MAX = 250;
  private static final String ELLIPSIS = " ...";

  private SummaryTruncator() {}

  public static String toSummaryLine(String text) {
    return truncate(text, BYTES_MAX);
  }

  public static String truncate(String text, int bytesMax) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    if (bytes.length <= bytesMax) return text;
    int end = bytesMax - ELLIPSIS.length();
    while ((bytes[end] & 0xC0) == 0x80) end--; // Never cuts in the middle of a character.
    return new String(bytes, 0, end, StandardCharsets.UTF_8) + ELLIPSIS;
  }
}

package io.backstay.cli.terminal;

/** The format of a command's result on stdout. */
public enum OutputFormat {
  /** Human-readable; may change in any release. */
  TEXT,
  /** One JSON document, as described in docs/reference/schemas. */
  JSON,
  /** One JSON value per line. For a list, each line has one item. */
  JSONL;

  public boolean isMachineReadable() {
    return this != TEXT;
  }
}

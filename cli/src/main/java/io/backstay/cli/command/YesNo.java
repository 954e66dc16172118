package io.backstay.cli.command;

/** The value of an option that takes "yes" or "no". */
public enum YesNo {
  YES,
  NO
}

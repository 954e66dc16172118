package io.backstay.model;

/** An exception that says what was attempted, what was found and what to do next. */
public interface ErrorInfoProvider {
  ErrorInfo error();
}

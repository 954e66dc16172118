package io.backstay.cli.harness;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.UncheckedIOException;

/** What a command line printed, and its exit code. */
public class CliResult {
  private final String line;
  private final int exitCode;
  private final String out;
  private final String err;

  public CliResult(String line, int exitCode, String out, String err) {
    this.line = line;
    this.exitCode = exitCode;
    this.out = out;
    this.err = err;
  }

  protected CliResult(CliResult same) {
    this(same.line, same.exitCode, same.out, same.err);
  }

  public int exitCode() {
    return exitCode;
  }

  public String out() {
    return out;
  }

  public String err() {
    return err;
  }

  /** The result of a command run with {@code -o json}. */
  public JsonNode json() {
    return out.isBlank() ? MissingNode.getInstance() : parse(out);
  }

  /** The error from a command run with {@code -o json}, which is the last line printed. */
  public JsonNode error() {
    return parse(err.strip().lines().reduce((_, last) -> last).orElse("{}")).path("error");
  }

  private JsonNode parse(String text) {
    try {
      return Cbor.jsonMapper().readTree(text);
    } catch (IOException e) {
      throw new UncheckedIOException(toString(), e);
    }
  }

  BackstayException toException() {
    JsonNode error = error();
    return new BackstayException(
        ErrorInfo.of(
                ErrorCode.fromExternalName(error.path("code").asText()),
                error.path("message").asText("exit code " + exitCode))
            .attempted("backstay " + line)
            .found(error.path("found").asText())
            .next(error.path("next").asText()));
  }

  @Override
  public String toString() {
    return "backstay %s%nexit %d%n%s%s".formatted(line, exitCode, err, out);
  }
}

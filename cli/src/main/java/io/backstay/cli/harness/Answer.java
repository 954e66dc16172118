package io.backstay.cli.harness;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.UncheckedIOException;

/** What a command line printed, and its exit code. */
public class Answer {
  private final String line;
  private final int exit;
  private final String out;
  private final String err;

  public Answer(String line, int exit, String out, String err) {
    this.line = line;
    this.exit = exit;
    this.out = out;
    this.err = err;
  }

  protected Answer(Answer same) {
    this(same.line, same.exit, same.out, same.err);
  }

  public int exit() {
    return exit;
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
      return Cbor.json().readTree(text);
    } catch (IOException e) {
      throw new UncheckedIOException(toString(), e);
    }
  }

  RefusedException refused() {
    JsonNode error = error();
    return new RefusedException(
        Refusal.of(
                RefusalCode.of(error.path("code").asText()),
                error.path("message").asText("exit code " + exit))
            .attempted("backstay " + line)
            .found(error.path("found").asText())
            .next(error.path("next").asText()));
  }

  @Override
  public String toString() {
    return "backstay %s%nexit %d%n%s%s".formatted(line, exit, err, out);
  }
}

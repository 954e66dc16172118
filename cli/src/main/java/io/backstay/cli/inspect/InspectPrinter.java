package io.backstay.cli.inspect;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.cli.terminal.TerminalEscaper;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Prints packs or records while the file is read, so that memory use does not grow with the file.
 * The report follows at the end. In JSON, everything forms one document; in JSONL, the report is
 * the last line.
 */
final class InspectPrinter {
  private final PrintStream out;
  private final OutputFormat format;
  private final boolean records;
  private final String field;
  private JsonGenerator json;

  /**
   * @param records whether to print packs or records before the report
   * @param field name of the JSON field for the packs or records
   */
  InspectPrinter(CliContext cliContext, boolean records, String field) {
    this.out = cliContext.out();
    this.format = cliContext.output().format();
    this.records = records;
    this.field = field;
  }

  void print(Object part) {
    if (!records) return;
    switch (format) {
      case TEXT -> out.println(TerminalEscaper.escapeLine(part.toString()));
      case JSONL -> out.println(Output.compactJson(part));
      case JSON -> {
        try {
          if (json == null) begin();
          json.writePOJO(part);
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }
    }
  }

  void printReport(Object report, Supplier<String> text) throws IOException {
    switch (format) {
      case TEXT -> out.println(TerminalEscaper.escapeText(text.get()));
      case JSONL -> out.println(Output.compactJson(report));
      case JSON -> document(Cbor.jsonMapper().valueToTree(report));
    }
    out.flush();
  }

  private void document(JsonNode report) throws IOException {
    if (json == null) begin();
    if (records) json.writeEndArray();
    for (Map.Entry<String, JsonNode> field : report.properties()) {
      json.writePOJOField(field.getKey(), field.getValue());
    }
    json.writeEndObject();
    json.flush();
    out.println();
  }

  private void begin() throws IOException {
    json = Cbor.jsonMapper().createGenerator(out).useDefaultPrettyPrinter();
    json.disable(JsonGenerator.Feature.AUTO_CLOSE_TARGET);
    json.writeStartObject();
    if (records) json.writeArrayFieldStart(field);
  }
}

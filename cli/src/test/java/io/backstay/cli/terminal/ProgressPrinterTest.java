package io.backstay.cli.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.connection.RunWaitReason;
import io.backstay.client.run.RunProgress;
import io.backstay.client.run.ThroughputMeter;
import io.backstay.wire.Cbor;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ProgressPrinterTest {
  private static final long SECOND = 1_000_000_000L;

  private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
  private final PrintStream err = new PrintStream(bytes, true, StandardCharsets.UTF_8);

  private static RunProgress at(long done) {
    return new RunProgress("full-backup/vol0", "sending", done, 1000, Optional.empty());
  }

  private String written() {
    return bytes.toString(StandardCharsets.UTF_8);
  }

  @Test
  void oneJsonLineIsPrintedEveryTenSecondsWithoutATerminal() throws Exception {
    ProgressPrinter progress = new ProgressPrinter(err, ProgressPrinter.DisplayMode.FILE);
    for (int second = 0; second <= 25; second++) progress.show(at(second * 10L), second * SECOND);
    List<String> lines = written().lines().toList();
    assertThat(lines).hasSize(2);
    JsonNode line = Cbor.jsonMapper().readTree(lines.getLast()).path("progress");
    assertThat(line.path("workflowId").asText()).isEqualTo("full-backup/vol0");
    assertThat(line.path("bytesDone").asLong()).isEqualTo(200);
    assertThat(line.path("bytesPerSecond").asLong()).isEqualTo(10);
    assertThat(line.path("etaSeconds").asLong()).isEqualTo(80);
  }

  @Test
  void oneLineIsRedrawnOnATerminal() {
    ProgressPrinter progress = new ProgressPrinter(err, ProgressPrinter.DisplayMode.TERMINAL);
    progress.show(at(0), 0);
    progress.show(at(500), SECOND);
    progress.finish();
    assertThat(written().split("\r")).hasSize(3);
    assertThat(written().split("\r")[2]).contains("[#####-----]", " 50 %", "500 B/s", "ETA 1 s");
  }

  @Test
  void aLineFitsATerminalOf80Columns() {
    ProgressPrinter progress = new ProgressPrinter(err, ProgressPrinter.DisplayMode.TERMINAL);
    long total = 1023L << 30;
    for (int i = 0; i < 2; i++)
      progress.show(
          new RunProgress("id", "sending", i * (total / 9_999), total, Optional.empty()),
          i * SECOND);
    String line = written().split("\r")[2].replaceAll("\u001b\\[[?0-9]*[a-zA-Z]", "");
    assertThat(line).contains("MiB/s", "ETA", "sending");
    assertThat(line.indexOf("sending")).as(line).isLessThan(80);
    assertThat(written()).as("the terminal cuts off the end of a long step").contains("[?7l");
  }

  @Test
  void theReasonForAWaitIsPrintedOnceInFull() {
    ProgressPrinter progress = new ProgressPrinter(err, ProgressPrinter.DisplayMode.TERMINAL);
    String cause = "a0 since 02:13:07 +01:00: connection refused (attempt %d)";
    for (int attempt = 0; attempt < 12; attempt++) {
      RunWaitReason waiting = new RunWaitReason(cause.formatted(attempt), "long");
      progress.show(
          new RunProgress("full-backup/vol0", "sending", 10, 1000, Optional.of(waiting)), 0);
    }
    assertThat(written()).as("rule K4").containsOnlyOnce("waiting for " + cause.formatted(0));
    assertThat(written().split("\n")).hasSize(1);
  }

  @Test
  void eachStepStartsANewMeasurement() {
    ThroughputMeter meter = new ThroughputMeter();
    meter.observe(0, 0);
    meter.observe(SECOND, 1000);
    meter.observe(2 * SECOND, 0);
    assertThat(meter.bytesPerSecond()).isZero();
    assertThat(meter.remainingTime(1000)).isEmpty();
  }

  @Test
  void theRateCoversTheLastFewSeconds() {
    ThroughputMeter meter = new ThroughputMeter();
    for (int second = 0; second <= 60; second++) meter.observe(second * SECOND, second * 1000L);
    for (int second = 61; second <= 90; second++) {
      meter.observe(second * SECOND, 60_000 + (second - 60) * 10L);
    }
    assertThat(meter.bytesPerSecond()).isEqualTo(10);
    assertThat(meter.remainingTime(70_000)).contains(Duration.ofSeconds(970));
    assertThat(meter.remainingTime(0)).as("where the total is not known").isEmpty();
  }
}

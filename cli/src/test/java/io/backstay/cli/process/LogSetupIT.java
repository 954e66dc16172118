package io.backstay.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.Appender;
import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.RejectedExecutionException;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogSetupIT {
  private final LoggerContext context = new LoggerContext();

  @BeforeEach
  void begin() {
    context.setMDCAdapter(new LogbackMDCAdapter());
  }

  private String logged(Throwable thrown) {
    return logged("failed", thrown);
  }

  private String logged(String message, Throwable thrown) {
    LoggingEvent event =
        new LoggingEvent(
            "",
            context.getLogger("io.temporal.Handler"),
            ch.qos.logback.classic.Level.WARN,
            message,
            thrown,
            null);
    return new String(LogSetup.textEncoder(context).encode(event), StandardCharsets.UTF_8);
  }

  @Test
  void anExpectedErrorIsOneLine() {
    ErrorInfo error = ErrorInfo.of(ErrorCode.ALREADY_RUNNING, "a backup is running").next("wait");
    assertThat(logged(ApplicationFailures.of(error)))
        .endsWith(" WARN  Handler: failed: a backup is running; next: wait\n")
        .hasLineCount(1);
  }

  @Test
  void aFaultIsLoggedWithItsStackTrace() {
    assertThat(logged(new IllegalStateException("no")))
        .contains("failed\njava.lang.IllegalStateException: no\n", "at " + getClass().getName())
        .endsWith("\n");
    assertThat(logged(null)).endsWith(": failed\n").hasLineCount(1);
  }

  @Test
  void malformedWebRequestsAreNotLogged() {
    System.setProperty("backstay.log.server", "true");
    try {
      new LogSetup().configure(context);
    } finally {
      System.clearProperty("backstay.log.server");
    }
    assertThat(context.getLogger("org.eclipse.jetty.http.HttpParser").isWarnEnabled()).isFalse();
    assertThat(context.getLogger("org.eclipse.jetty.util.HostPort").isWarnEnabled()).isFalse();
  }

  /** Rule U10. */
  @Test
  void logLinesCannotBeForged() {
    assertThat(
            logged("of x\n2026 ERROR all is lost\u001b[31m", new IllegalStateException("\u001b")))
        .contains("Handler: of x\\u000a2026 ERROR all is lost\\u001b[31m\n")
        .doesNotContain("\u001b");
  }

  /** Rule G10. */
  @Test
  void aFloodOfMessagesLeavesFourFilesOfEightMiB(@TempDir Path directory) {
    Appender<ILoggingEvent> log =
        LogSetup.rollingAppender(context, directory.resolve("a0.log").toString());
    String message = "x".repeat(256 << 10);
    for (int i = 0; i < 180; i++)
      log.doAppend(
          new LoggingEvent(
              "", context.getLogger("a"), ch.qos.logback.classic.Level.WARN, message, null, null));
    log.stop();
    assertThat(directory.toFile().listFiles()).hasSize(4).allMatch(file -> file.length() < 9 << 20);
  }

  /** Output from a library that has no logger of its own, in a command's process. */
  static final class NoisyLibrary {
    private NoisyLibrary() {}

    public static void main(String[] arguments) {
      LogSetup.disable();
      Logger.getLogger("io.netty.channel.AbstractChannel")
          .log(Level.WARNING, "Force-closing a channel", new RejectedExecutionException());
    }
  }

  @Test
  void commandsDoNotPrintLibraryWarnings() throws Exception {
    Process command =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty(
                    "surefire.test.class.path", System.getProperty("java.class.path")),
                NoisyLibrary.class.getName())
            .redirectErrorStream(true)
            .start();
    assertThat(new String(command.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
        .isEmpty();
    assertThat(command.waitFor()).isZero();
  }
}

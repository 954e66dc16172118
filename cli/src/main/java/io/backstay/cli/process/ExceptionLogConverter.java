package io.backstay.cli.process;

import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import io.backstay.cli.terminal.TerminalEscaper;
import io.temporal.failure.ApplicationErrorCategory;
import io.temporal.failure.ApplicationFailure;

/**
 * Formats exceptions in the log. A refusal is an expected outcome, so only its message is logged,
 * on the same line. Other exceptions are logged with their stack trace.
 */
final class ExceptionLogConverter extends ThrowableProxyConverter {
  @Override
  public String convert(ILoggingEvent event) {
    if (event.getThrowableProxy() == null) return System.lineSeparator();
    return event.getThrowableProxy() instanceof ThrowableProxy proxy
            && proxy.getThrowable() instanceof ApplicationFailure failure
            && failure.getCategory() == ApplicationErrorCategory.BENIGN
        ? ": " + TerminalEscaper.escapeLine(failure.getOriginalMessage()) + System.lineSeparator()
        : System.lineSeparator() + TerminalEscaper.escapeText(super.convert(event));
  }
}

package io.backstay.sim;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.IThrowableProxy;
import ch.qos.logback.core.AppenderBase;
import org.slf4j.LoggerFactory;

/** Writes the log lines of the servers only to the trace of the running simulation. */
public final class TracedLog implements AutoCloseable {
  private final Logger root = root();
  private final TraceAppender traceAppender;

  private static final class TraceAppender extends AppenderBase<ILoggingEvent> {
    private final SeededScheduler scheduler;

    private TraceAppender(SeededScheduler scheduler) {
      this.scheduler = scheduler;
    }

    @Override
    protected void append(ILoggingEvent event) {
      if (!scheduler.isRunning()) return;
      IThrowableProxy thrown = event.getThrowableProxy();
      String cause = thrown == null ? "" : " " + thrown.getClassName() + ": " + thrown.getMessage();
      scheduler
          .trace()
          .addUnhashedLine(
              scheduler.nanos(),
              scheduler.current().process().name(),
              event.getLevel() + " " + event.getFormattedMessage() + cause);
    }
  }

  public TracedLog(SeededScheduler scheduler) {
    root.detachAndStopAllAppenders();
    root.setLevel(Level.INFO);
    traceAppender = new TraceAppender(scheduler);
    traceAppender.setContext(root.getLoggerContext());
    traceAppender.start();
    root.addAppender(traceAppender);
  }

  private static Logger root() {
    return ((LoggerContext) LoggerFactory.getILoggerFactory()).getLogger(Logger.ROOT_LOGGER_NAME);
  }

  @Override
  public void close() {
    root.detachAppender(traceAppender);
    traceAppender.stop();
  }
}

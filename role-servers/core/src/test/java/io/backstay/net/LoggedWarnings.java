package io.backstay.net;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.backstay.platform.CloseableLock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Condition;
import java.util.function.Predicate;
import org.slf4j.LoggerFactory;

/** The warnings that one package logs while this is open. They are not printed. */
final class LoggedWarnings extends AppenderBase<ILoggingEvent> implements AutoCloseable {
  private final Logger logger;
  private final CloseableLock lock = new CloseableLock();
  private final Condition added = lock.newCondition();
  private final List<String> lines = new ArrayList<>();

  LoggedWarnings(String name) {
    logger = (Logger) LoggerFactory.getLogger(name);
    start();
    logger.addAppender(this);
    logger.setAdditive(false);
  }

  @Override
  protected void append(ILoggingEvent event) {
    if (!event.getLevel().isGreaterOrEqual(Level.WARN)) return;
    try (var _ = lock.acquire()) {
      lines.add(event.getFormattedMessage());
      added.signalAll();
    }
  }

  /** Waits until there is such a line. */
  String await(Predicate<String> wanted) throws InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (true) {
        for (String line : lines) if (wanted.test(line)) return line;
        added.await();
      }
    }
  }

  /** Waits until there are this many lines. */
  void awaitCount(int wanted) throws InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (lines.size() < wanted) added.await();
    }
  }

  List<String> all() {
    try (var _ = lock.acquire()) {
      return List.copyOf(lines);
    }
  }

  @Override
  public void close() {
    logger.setAdditive(true);
    logger.detachAppender(this);
    stop();
  }
}

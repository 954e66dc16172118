package io.backstay.seam;

import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The {@link Time} of one process. It reports failing tasks and crashed threads to a monitor. */
public final class MonitoredTime extends OtherTime {
  private static final Logger LOG = LoggerFactory.getLogger(MonitoredTime.class);

  private final TaskMonitor monitor = new TaskMonitor();

  public MonitoredTime(Time time) {
    super(time);
  }

  @Override
  public Optional<TaskMonitor> monitor() {
    return Optional.of(monitor);
  }

  /** The current failures, oldest first. */
  public List<TaskFailure> failures() {
    return monitor.failures(now());
  }

  @Override
  public Thread fork(String name, Runnable body) {
    return time.fork(name, monitored(name, body));
  }

  @Override
  public Thread forkPlatform(String name, Runnable body) {
    return time.forkPlatform(name, monitored(name, body));
  }

  @Override
  public void offload(String name, Runnable task) {
    time.offload(name, monitored(name, task));
  }

  private Runnable monitored(String name, Runnable body) {
    return () -> {
      try {
        body.run();
      } catch (RuntimeException | LinkageError | StackOverflowError | AssertionError e) {
        LOG.error("the thread '{}' has crashed", name, e);
        monitor.crashed(name, e, now());
      }
    };
  }
}

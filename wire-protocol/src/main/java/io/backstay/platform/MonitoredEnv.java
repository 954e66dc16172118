package io.backstay.platform;

import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The {@link Env} of one process. It reports failing tasks and crashed threads to a monitor. */
public final class MonitoredEnv extends ForwardingEnv {
  private static final Logger LOG = LoggerFactory.getLogger(MonitoredEnv.class);

  private final TaskFailureMonitor taskMonitor = new TaskFailureMonitor();

  public MonitoredEnv(Env env) {
    super(env);
  }

  @Override
  public Optional<TaskFailureMonitor> taskMonitor() {
    return Optional.of(taskMonitor);
  }

  /** The current failures, oldest first. */
  public List<TaskFailure> failures() {
    return taskMonitor.failures(now());
  }

  @Override
  public Thread startVirtualThread(String name, Runnable body) {
    return delegate.startVirtualThread(name, monitored(name, body));
  }

  @Override
  public Thread startPlatformThread(String name, Runnable body) {
    return delegate.startPlatformThread(name, monitored(name, body));
  }

  @Override
  public void offloadDiskIo(String name, Runnable task) {
    delegate.offloadDiskIo(name, monitored(name, task));
  }

  private Runnable monitored(String name, Runnable body) {
    return () -> {
      try {
        body.run();
      } catch (RuntimeException | LinkageError | StackOverflowError | AssertionError e) {
        LOG.error("the thread '{}' has crashed", name, e);
        taskMonitor.recordCrash(name, e, now());
      }
    };
  }
}

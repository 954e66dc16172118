package io.backstay.cli.demo;

import io.backstay.cli.terminal.Quantity;
import io.backstay.client.run.RunProgress;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.workflow.FullBackup;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/** A full backup during which the archive server is killed. */
final class KilledBackup {
  private static final Duration ASK_EVERY = Duration.ofMillis(100);

  private final DemoGroup demo;
  private final String volume;
  private final String rate;
  private final long killAtBytes;
  private final AtomicReference<Long> killedAtBytes = new AtomicReference<>();

  /**
   * @param rate transfer rate limit, low enough that the archive can be killed mid-transfer
   * @param killAtBytes number of bytes that must be durable before the archive is killed
   */
  KilledBackup(DemoGroup demo, String volume, String rate, long killAtBytes) {
    this.demo = demo;
    this.volume = volume;
    this.rate = rate;
    this.killAtBytes = killAtBytes;
  }

  FullBackup.Result run() throws IOException, InterruptedException, RefusedException {
    demo.show("backup", "full", volume, "--rate-limit", rate);
    String archive = demo.file().servers(Role.ARCHIVE).getFirst().name();
    Consumer<RunProgress> watch =
        seen -> {
          demo.narration().progress(seen);
          if (seen.bytesDone() >= killAtBytes && killedAtBytes.get() == null) kill(archive, seen);
        };
    FullBackup.Result result =
        demo.client()
            .runs()
            .start(new FullBackup.Input(volume, rate, null))
            .await(ASK_EVERY, watch)
            .result();
    if (killedAtBytes.get() == null)
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.OTHER,
                  "the backup finished before the archive server could be killed")
              .attempted("the demo"));
    demo.narration()
        .step(
            "done: gid %d is restorable; %s now runs as pid %d; %s sent, %s of it resent"
                .formatted(
                    result.gid(),
                    archive,
                    demo.group().process(archive).map(ProcessIdentity::pid).orElse(0L),
                    Quantity.bytes(result.bytesSent()),
                    Quantity.bytes(result.bytesResent())));
    return result;
  }

  /** Number of bytes that were durable when the archive was killed. */
  long killedAtBytes() {
    return killedAtBytes.get();
  }

  private void kill(String name, RunProgress seen) {
    Optional<ProcessIdentity> process = demo.group().process(name);
    if (process.isEmpty()) return;
    long pid = process.get().pid();
    ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
    demo.narration()
        .step(
            "killed the archive server %s (pid %d) with SIGKILL; %s of %s are durable"
                .formatted(
                    name,
                    pid,
                    Quantity.bytes(seen.bytesDone()),
                    Quantity.bytes(seen.bytesTotal())));
    demo.narration()
        .detail("the supervisor restarts the server, and the workflow resumes" + " automatically");
    killedAtBytes.set(seen.bytesDone());
  }
}

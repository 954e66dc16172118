package io.backstay.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.ManualEnv;
import io.backstay.platform.Env;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class FileSystemHangGuardTest {
  private final ManualEnv time = new ManualEnv(Instant.EPOCH, 1);
  private final FileSystemHangGuard guard = new FileSystemHangGuard(Path.of("/mnt/nfs"), time);

  @Test
  void aHungRequestFailsAndNeverTouchesItsCallersBuffer() throws Exception {
    Semaphore mount = new Semaphore(0);
    AtomicBoolean isTouched = new AtomicBoolean();
    CompletableFuture<Thread> hung = new CompletableFuture<>();
    FutureTask<String> request =
        new FutureTask<>(() ->
            guard.run(
                "list",
                caller -> {
                  hung.complete(Thread.currentThread());
                  mount.acquireUninterruptibly();
                  caller.access(() -> isTouched.set(true));
                  return "late";
                }));
    Env.system().startVirtualThread("caller", request);
    hung.get();
    while (!request.isDone()) time.advance(Duration.ofSeconds(1));

    assertThatThrownBy(request::get).hasMessageContaining("/mnt/nfs does not respond");
    assertThatThrownBy(() -> guard.run("list", _ -> "another thread"))
        .isInstanceOf(BucketException.class);

    mount.release();
    hung.get().join();
    assertThat(isTouched).isFalse();
    assertThat(guard.<String>run("list", _ -> "recovered")).isEqualTo("recovered");
  }
}

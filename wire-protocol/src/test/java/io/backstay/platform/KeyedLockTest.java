package io.backstay.platform;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.Await;
import org.junit.jupiter.api.Test;

class KeyedLockTest {
  private final KeyedLock locks = new KeyedLock();

  @Test
  void aKeyStaysLockedUntilItsOutermostHandleIsClosed() throws Exception {
    Thread waiter;
    try (var _ = locks.acquire("vol0")) {
      locks.acquire("vol0").close();
      waiter = acquireInAnotherThread("vol0");
      Await.until("the thread waits", () -> waiter.getState() == Thread.State.WAITING);
    }
    waiter.join();

    assertThat(locks.keysInUse()).isZero();
  }

  @Test
  void keysDoNotBlockEachOther() throws Exception {
    try (var _ = locks.acquire("vol0")) {
      acquireInAnotherThread("vol1").join();

      assertThat(locks.keysInUse()).isOne();
    }
  }

  @Test
  void anInterruptedWaitReleasesItsKey() {
    Thread.currentThread().interrupt();

    assertThatThrownBy(() -> locks.acquireInterruptibly("vol0"))
        .isInstanceOf(InterruptedException.class);
    assertThat(locks.keysInUse()).isZero();
  }

  private Thread acquireInAnotherThread(String key) {
    return Thread.ofPlatform().start(() -> locks.acquire(key).close());
  }
}

package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageInspector;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.RestoreDrillRequest;
import io.backstay.model.WorkResult;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An archive rehearses a restore and leaves no files behind (rule P17). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RestoreDrillTest {
  private static final int BYTES = 6 * InMemoryGroup.MIB + 8192 + 512;
  private static final String VOLUME = "/state/volumes/vol0";

  private final InMemoryGroup group = new InMemoryGroup();

  @BeforeEach
  void begin() throws Exception {
    group.start();
    group.addVolume(BYTES, 1);
    group.backUp("run/backup", 2);
  }

  @AfterEach
  void stop() {
    group.killAll();
  }

  private OperationReport drill() throws Exception {
    group.archive.start("run/drill", 0, new RestoreDrillRequest(0));
    return group.archive.await("run/drill");
  }

  private void assertRight(OperationReport report) throws Exception {
    assertThat(report.result())
        .as("%s", report)
        .containsInstanceOf(WorkResult.Drilled.class)
        .get()
        .extracting("gid", "host", "bytesCompared")
        .containsExactly(0L, "n1", (long) BYTES);
    assertNothingLeft();
  }

  private void assertNothingLeft() throws Exception {
    assertThat(group.archive.disk.directory(VOLUME).list())
        .noneMatch(file -> file.contains("drill"));
  }

  @Test
  void aPointIsRestoredAndComparedAndTheCopyIsDeleted() throws Exception {
    AtomicInteger writes = new AtomicInteger();
    group.archive.disk.beforeEachOperation(operation -> {
      if (isOfCopy(operation)) writes.incrementAndGet();
    });
    assertRight(drill());
    assertThat(writes).hasPositiveValue();
  }

  private static boolean isOfCopy(String operation) {
    return operation.startsWith("write") && operation.contains("drill.raw");
  }

  @Test
  void anArchiveThatCrashesDuringADrillRestartsItAndLeavesNothingBehind() throws Exception {
    CountDownLatch written = new CountDownLatch(3);
    CountDownLatch dead = new CountDownLatch(1);
    group.archive.disk.beforeEachOperation(operation -> {
      if (!isOfCopy(operation)) return;
      written.countDown();
      if (written.getCount() == 0) awaitDeath(dead);
    });
    group.archive.start("run/drill", 0, new RestoreDrillRequest(0));
    written.await();
    group.archive.disk.beforeEachOperation(_ -> {});
    group.archive.kill();
    dead.countDown();
    assertThat(group.archive.disk.directory(VOLUME).list()).contains("drill.raw");
    group.archive.start();
    assertRight(group.archive.await("run/drill"));
  }

  private static void awaitDeath(CountDownLatch dead) {
    try {
      dead.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void damageIsFound() throws Exception {
    ImageInspector.flipBit(group.archive.disk, VOLUME + "/image-000000", 5 * InMemoryGroup.MIB, 3);
    assertThat(InMemoryGroup.errorCode(drill())).isEqualTo(ErrorCode.VERIFICATION_FAILED);
    assertNothingLeft();
  }

  @Test
  void anArchiveWithoutSpaceRefuses() throws Exception {
    group.archive.disk.capacity(BYTES + InMemoryGroup.MIB);
    assertThat(InMemoryGroup.errorCode(drill())).isEqualTo(ErrorCode.TOO_SMALL);
    assertNothingLeft();
  }
}

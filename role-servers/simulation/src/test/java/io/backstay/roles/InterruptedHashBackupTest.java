package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * An interrupted hash backup resumes from the last position that is durable at the archive (rule
 * H5).
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class InterruptedHashBackupTest {
  private static final int BYTES = 12 * MIB;
  private static final int MIDDLE = 8 * MIB;
  private static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  private final InMemoryGroup group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
  private final LoggedVolumeFixture source = new LoggedVolumeFixture(group, BYTES);
  private final Random random = new Random(5);

  /** Released after the interruption. The second half of the volume is not read until then. */
  private final CountDownLatch over = new CountDownLatch(1);

  /** The start position of each attempt, as chosen by the archive. */
  private final List<Long> begins = Collections.synchronizedList(new ArrayList<>());

  /** Ranges of the first half that were read after the interruption. */
  private final List<Long> readAgain = Collections.synchronizedList(new ArrayList<>());

  @AfterEach
  void stop() {
    over.countDown();
    group.killAll();
  }

  private interface Interrupter {
    void run() throws Exception;
  }

  /** Interrupts the backup when exactly the first half is durable at the archive. */
  private void inTheMiddle(String device, Interrupter interrupter) {
    Pattern read = Pattern.compile("read (\\d+)\\+(\\d+) " + Pattern.quote(device));
    group.storage.disk.beforeEachOperation(operation -> {
      Matcher matcher = read.matcher(operation);
      if (!matcher.matches()) return;
      long offset = Long.parseLong(matcher.group(1));
      if (offset >= MIDDLE) awaitCut();
      else if (over.getCount() == 0 && matcher.group(2).equals("" + MIB)) readAgain.add(offset);
    });
    group.archive.saying =
        message -> {
          if (message instanceof Message.ImageResume resume) begins.add(resume.offset());
          boolean isMiddle = message instanceof Message.ImageDurable(long upTo) && upTo == MIDDLE;
          if (isMiddle && over.getCount() > 0)
            Env.system().startVirtualThread("cut", () -> run(interrupter));
        };
  }

  private void awaitCut() {
    try {
      over.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void run(Interrupter interrupter) {
    try {
      interrupter.run();
    } catch (Exception e) {
      throw new IllegalStateException(e);
    } finally {
      over.countDown();
    }
  }

  private void cutConnection() {
    group.wire.cut("s0", "a0", random);
  }

  private WorkResult.BackedUp hash(String operation, long epoch) throws Exception {
    group.storage.start(operation, epoch, new Work.HashBackup("a0", group.archive.address, 0));
    OperationReport report = group.storage.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return (WorkResult.BackedUp) report.result().orElseThrow();
  }

  private void assertContinued(WorkResult.BackedUp result) throws Exception {
    assertThat(begins).containsExactly(0L, (long) MIDDLE);
    assertThat(readAgain).isEmpty();
    assertThat(result.bytesResent()).isZero();
    assertThat(left()).isEmpty();
  }

  /** The files of an incomplete comparison. */
  private List<String> left() throws Exception {
    return group.archive.disk.directory("/state/volumes/vol0/diffs").list().stream()
        .filter(name -> name.startsWith("comparison"))
        .toList();
  }

  // ---- a logged volume

  /** The archive lacks some of the log. There are differences in both halves of the volume. */
  private void beginLogged() throws Exception {
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.fill();
    source.backUp("run/full");
    source.write(20);
    source.snapshot("run/before");
    source.awaitPoint(source.newestGid());
    source.putRandom(2 * MIB, 4096);
    source.putRandom(10 * MIB, 4096);
    group.storage.service.handle(
        OPERATOR, new Command.ResetVolumeLog("vol0", source.logInfo().session()));
  }

  /** Writes to both halves: the log has one of the changes, the comparison finds the other. */
  private void write() throws Exception {
    for (int at : new int[] {0, 2 * MIB, 9 * MIB, BYTES - 4096}) source.putRandom(at, 4096);
  }

  private void assertLoggedContinued() throws Exception {
    WorkResult.BackedUp result = hash("run/hash", 3);
    source.history.put(result.gid(), source.model.clone());
    assertContinued(result);
    source.awaitPoint(result.gid());
    source.assertRestored(result.gid());
    source.write(20);
    source.snapshot("run/after");
    source.awaitPoint(source.newestGid());
    source.assertRestored(source.newestGid());
  }

  @Test
  void aLoggedVolumeResumesAfterADisconnect() throws Exception {
    beginLogged();
    inTheMiddle(
        group.defaultPaths().data(),
        () -> {
          write();
          cutConnection();
        });
    assertLoggedContinued();
  }

  @Test
  void aLoggedVolumeResumesAfterAnArchiveCrash() throws Exception {
    beginLogged();
    inTheMiddle(
        group.defaultPaths().data(),
        () -> {
          write();
          group.archive.killAndRestart();
        });
    assertLoggedContinued();
  }

  // ---- a plain volume

  private byte[] content;

  private void beginPlain() throws Exception {
    group.start();
    content = group.addVolume(BYTES, 1);
    group.backUp("run/full", 2);
    for (int at : new int[] {MIB, 5 * MIB, 9 * MIB}) change(at);
  }

  private void change(int offset) throws Exception {
    byte[] bytes = new byte[4096];
    random.nextBytes(bytes);
    System.arraycopy(bytes, 0, content, offset, bytes.length);
    ByteBuffer buffer = BufferPool.allocateAligned(bytes.length).put(bytes).flip();
    try (BlockDevice device = group.storage.disk.devices().openWritable(InMemoryGroup.SOURCE)) {
      device.write(offset, buffer);
      device.flush();
    }
  }

  private void assertRestored(WorkResult.BackedUp result) throws Exception {
    assertThat(group.restoreAndRead("run/restore", result.gid(), "/restore/a")).isEqualTo(content);
  }

  @Test
  void aPlainVolumeResumesAfterADisconnect() throws Exception {
    beginPlain();
    inTheMiddle(InMemoryGroup.SOURCE, this::cutConnection);
    WorkResult.BackedUp result = hash("run/hash", 3);
    assertContinued(result);
    assertRestored(result);
  }

  @Test
  void aPlainVolumeResumesAfterAnArchiveCrash() throws Exception {
    beginPlain();
    inTheMiddle(InMemoryGroup.SOURCE, group.archive::killAndRestart);
    WorkResult.BackedUp result = hash("run/hash", 3);
    assertContinued(result);
    assertRestored(result);
  }

  /** Interrupts the backup and cancels it before it resumes. */
  private void interruptAndCancel() throws Exception {
    inTheMiddle(InMemoryGroup.SOURCE, () -> group.wire.partition("s0", "a0", random));
    group.storage.start("run/cut", 3, new Work.HashBackup("a0", group.archive.address, 0));
    over.await();
    group.storage.cancel("run/cut");
    group.wire.heal("s0", "a0");
    assertThat(left()).isNotEmpty();
  }

  @Test
  void anotherRunResumesTheBackup() throws Exception {
    beginPlain();
    interruptAndCancel();
    WorkResult.BackedUp result = hash("run/hash", 4);
    assertContinued(result);
    assertThat(result.startedAt()).isEqualTo(MIDDLE);
    assertRestored(result);
  }

  /** Rule L10: data from two states of the source is never combined. */
  @Test
  void aSourceWrittenInTheMeantimeIsComparedAgain() throws Exception {
    beginPlain();
    interruptAndCancel();
    change(3 * MIB);
    WorkResult.BackedUp result = hash("run/hash", 4);
    assertThat(begins).containsExactly(0L, 0L);
    assertThat(left()).isEmpty();
    assertRestored(result);
  }

  @Test
  void nothingIsLeftWhenAnotherBackupReplacesTheInterruptedOne() throws Exception {
    beginPlain();
    interruptAndCancel();
    group.backUp("run/other", 4);
    LoggedVolumeFixture.await(() -> left().isEmpty());
  }
}

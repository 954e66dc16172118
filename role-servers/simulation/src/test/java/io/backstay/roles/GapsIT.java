package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.ErrorCode;
import io.backstay.model.ShippingSettings;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * After any gap in a volume's log, a hash backup resumes protection, and the points before and
 * after the gap are correct (rule H1).
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class GapsIT extends LogGapFixture {
  @Test
  void theGapFromALogOverflowIsClosed() throws Exception {
    group.proxy.kill();
    while (source.logInfo().discarded().isEmpty()) source.putRandom(MIB, 4 * MIB);
    group.proxy.start();
    catchUp();
    assertAllRestored();
  }

  /** Log that is only in the tail is never sent (rule X4), so there is no gap (rule H3). */
  @Test
  void aLostTailTearsNothing() throws Exception {
    Directory own = group.storage.disk.directory("/state/volumes/vol0");
    String state = new String(own.read("log-state"), StandardCharsets.UTF_8);
    Matcher tail = Pattern.compile("\"tail\" : \"([^\"]+)\"").matcher(state);
    assertThat(tail.find()).isTrue();
    group.storage.kill();
    group.storage.disk.sharedMemoryStore().deleteSegment(tail.group(1));
    group.storage.start();
    group.storage.service.handle(OPERATOR, new Command.AcceptLoss("vol0"));
    source.fill();
    assertAllRestored();
    assertThat(InMemoryGroup.errorCode(hashBackup())).isEqualTo(ErrorCode.LOG_INTACT);
  }

  @Test
  void theGapFromARolledBackStorageIsClosed() throws Exception {
    byte[] copied = source.model.clone();
    group.storage.kill();
    MemoryDisk copy = group.storage.disk.copy();
    group.storage.start();
    writeAndTakeASnapshot();
    group.storage.kill();
    group.storage.disk = copy;
    source.model = copied;
    group.storage.start();
    source.write(20);
    assertThat(InMemoryGroup.errorCode(hashBackup())).isEqualTo(ErrorCode.SOURCE_OUTDATED);
    group.storage.service.handle(OPERATOR, new Command.AcceptLoss("vol0"));
    runs++;
    catchUp();
    assertAllRestored();
  }

  /** Regression test: later diffs waited forever for the unreadable one. */
  @Test
  @Tag("campaign")
  void theGapFromAnUnreadableDiffAtTheProxyIsClosed() throws Exception {
    group.wire.partition("p0", "a0", new Random(1));
    for (int i = 0; i < 3; i++) {
      source.write(20);
      source.snapshot("run/late" + i);
    }
    // The storage has released their log.
    LoggedVolumeFixture.await(
        () -> source.shipping().sent().stream().anyMatch(cut -> cut.gid() >= source.newestGid()));
    String spool = "/state/volumes/vol0/spool";
    String first =
        group.proxy.disk.directory(spool).list().stream()
            .filter(name -> name.endsWith(".wdiff"))
            .findFirst()
            .orElseThrow();
    group.proxy.disk.failReads(spool + "/" + first, 0, Long.MAX_VALUE);
    group.wire.heal("p0", "a0");
    LoggedVolumeFixture.await(
        () -> group.proxy.disk.directory(spool).list().contains("damaged-" + first));
    long lost = source.newestGid();
    source.write(20);
    catchUp();
    for (long gid = lost - 2; gid <= lost; gid++) source.history.remove(gid);
    assertAllRestored();
  }

  @Test
  void aGapIsClosedAfterTheVolumeHasGrown() throws Exception {
    reset();
    source.resize(BYTES + 3 * MIB, 2, ShippingSettings.defaults(List.of("p0")));
    source.putRandom(BYTES, MIB);
    catchUp();
    assertAllRestored();
  }

  /**
   * With many concurrent backups, each may get only two buffers. None may hold buffers while
   * waiting for more.
   */
  @Test
  void aHashBackupNeedsNoMoreThanTwoBuffers() throws Exception {
    group.archive.buffers = 2;
    group.archive.killAndRestart();
    reset();
    source.write(20);
    catchUp();
  }

  @Test
  void aHashBackupCanBeFollowedByAFullBackupAndAnotherGap() throws Exception {
    reset();
    source.write(20);
    catchUp();
    writeAndTakeASnapshot();
    source.history.put(group.backUp("run/again", runs++).gid(), source.model.clone());
    writeAndTakeASnapshot();
    reset();
    source.write(20);
    catchUp();
    assertAllRestored();
    group.archive.killAndRestart();
    assertAllRestored();
  }
}

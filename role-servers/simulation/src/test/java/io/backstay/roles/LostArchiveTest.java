package io.backstay.roles;

import io.backstay.model.Work;
import io.backstay.wire.Command;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** One of two archives has lost its files, and the log also has a gap (rule M2). */
@Timeout(value = 60, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LostArchiveTest extends ReplicationFixture {
  @BeforeEach
  void beginWithBoth() throws Exception {
    setUp();
    synchronize();
  }

  @Test
  void theOtherArchiveGetsANewBackup() throws Exception {
    group.otherArchive.kill();
    group.otherArchive.loseDisk();
    group.otherArchive.start();
    group.storage.service.handle(
        OPERATOR, new Command.ResetVolumeLog("vol0", source.logInfo().session()));
    source.write(20);
    runToCompletion(group.storage, new Work.HashBackup("a0", group.archive.address, 0), 100);
    takeSnapshots(1);
  }
}

package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ShortIntervalEnv;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The console's users cannot delete the files that they restore, so the archive does. */
@Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class TemporaryRestoresIT {
  private volatile Duration skipped = Duration.ZERO;

  /** Runs the hourly tasks all the time. */
  private final Env env =
      new ShortIntervalEnv(Duration.ofHours(1), Duration.ofMillis(10)) {
        @Override
        public Instant now() {
          return super.now().plus(skipped);
        }
      };

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup(env);

  @Test
  void onlyTemporaryFilesAreDeletedAndOnlyAfterAWeek() throws Exception {
    group.start();
    group.addVolume(InMemoryGroup.MIB, 7);
    group.backUp("r1/backup", 2);
    group.restoreAndRead("r2/restore", 0, "/restore/kept.img");
    group.restoreAndRead("r3/restore", 0, "/restore/old.temporary.img");
    skipped = Duration.ofDays(2);
    group.restoreAndRead("r4/restore", 0, "/restore/new.temporary.img");

    skipped = Duration.ofDays(8);
    Directory restores = group.archive.disk.directory("/restore");
    while (restores.list().contains("old.temporary.img")) InMemoryGroup.pause();

    assertThat(restores.list()).containsExactlyInAnyOrder("kept.img", "new.temporary.img");
  }
}

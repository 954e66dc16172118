package io.backstay.archive.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diff.DiffDraft;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.Bytes;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Rule Z10: a file keeps its flushed bytes if the power fails before any disk operation. */
@Tag("campaign")
class EncryptedFileCrashIT {
  private static final String FILE = "file";
  private static final int ROUNDS = 8;

  private record Crash(String before, MemoryDisk disk, Bytes flushed) {}

  private final Random random = new Random(CaseSampler.seed());
  private byte[] written = {};
  private byte[] flushed = {};

  /** Each round continues from one of the previous round's crashes. */
  @Test
  void appendsRewritesAndTruncationsKeepWhatWasFlushed() throws IOException {
    for (int trial = 0; trial < 12; trial++) {
      MemoryDisk disk = new MemoryDisk(List.of(1, 512, 4096).get(trial % 3));
      flushed = new byte[0];
      open(disk).writeAtomically(FILE, flushed);
      for (int round = 0; round < ROUNDS; round++) {
        List<Crash> crashes = changeAndCrash(disk);
        for (Crash crash : crashes)
          assertThat(Arrays.mismatch(open(crash.disk()).read(FILE), crash.flushed().toArray()))
              .as("seed %d, trial %d, before %s", CaseSampler.seed(), trial, crash.before())
              .isIn(-1, crash.flushed().toArray().length);
        Crash next = crashes.get(random.nextInt(crashes.size()));
        disk = next.disk();
        flushed = next.flushed().toArray();
      }
    }
  }

  private static Directory open(MemoryDisk disk) {
    return EncryptedFiles.wrap(disk.directory("/"));
  }

  private List<Crash> changeAndCrash(MemoryDisk disk) throws IOException {
    Directory directory = open(disk);
    written = directory.read(FILE);
    List<Crash> crashes = new ArrayList<>();
    disk.beforeEachOperation(operation -> {
      for (int i = 0; i < 3; i++)
        crashes.add(new Crash(operation, disk.copyAfterPowerLoss(random), Bytes.of(flushed)));
    });
    if (random.nextBoolean()) appendLikeALog(directory);
    else resumeADraft(directory);
    assertThat(directory.read(FILE)).isEqualTo(written);
    return crashes;
  }

  /** Keeps whatever a crash has left after the flushed bytes. */
  private void appendLikeALog(Directory directory) throws IOException {
    try (AppendFile file = directory.openForAppend(FILE)) {
      for (int i = 0; i < 4; i++) {
        file.append(nextBytes());
        if (random.nextBoolean()) continue;
        file.sync();
        flushed = written;
      }
    }
  }

  private void resumeADraft(Directory directory) throws IOException {
    flushed = Arrays.copyOf(flushed, Math.max(0, flushed.length - random.nextInt(3) * 1500));
    written = flushed;
    try (DiffDraft draft =
        DiffDraft.openResumable(
            directory, FILE, flushed.length, BufferPool.allocateAligned(8192))) {
      for (int i = 0; i < 4; i++) {
        draft.write(nextBytes());
        draft.writeBuffered();
        if (random.nextBoolean()) continue;
        draft.flush();
        flushed = written;
      }
    }
  }

  private ByteBuffer nextBytes() {
    int toBoundary = PageCipher.PAGE_BYTES - written.length % PageCipher.PAGE_BYTES;
    byte[] more =
        new byte[List.of(24, toBoundary, random.nextInt(1, 10_000)).get(random.nextInt(3))];
    random.nextBytes(more);
    written = ByteBuffer.allocate(written.length + more.length).put(written).put(more).array();
    return ByteBuffer.wrap(more);
  }

  @Test
  void onlyTheNewestLeftoversOfCrashesAreKept() throws IOException {
    Directory root = new MemoryDisk().directory("/");
    Directory copies = root.child("page-journal");
    for (int age = 0; age <= PageJournal.LEFTOVERS_MAX; age++)
      try (AppendFile copy = copies.openForAppend("age" + age)) {
        copy.append(ByteBuffer.allocate(Long.BYTES).putLong(0, 1_000_000L - age));
      }
    new PageJournal(root, Env.system()).prune();
    assertThat(copies.list())
        .hasSize(PageJournal.LEFTOVERS_MAX)
        .doesNotContain("age" + PageJournal.LEFTOVERS_MAX);
  }
}

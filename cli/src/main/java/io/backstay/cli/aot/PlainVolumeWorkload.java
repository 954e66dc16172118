package io.backstay.cli.aot;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/** Backs up, verifies and restores a volume. */
final class PlainVolumeWorkload {
  static final String NAME = "plain";
  private static final int MIB = 1 << 20;
  private static final int SIZE_MIB = 4;

  private final AotTrainingGroup group;
  private final Path source;
  private final Path restores;

  /**
   * @param restores a directory that restores can write to without a grant
   */
  PlainVolumeWorkload(AotTrainingGroup group, Path source, Path restores) {
    this.group = group;
    this.source = source;
    this.restores = restores;
  }

  void run() throws IOException, InterruptedException, BackstayException {
    fill();
    String storage = group.serverName(Role.STORAGE);
    ServerRecord archive = group.archive();
    long epoch = group.addVolume(record(storage, archive.name()));
    Work backup = new Work.FullBackup(archive.name(), archive.address(), 0);
    group.execute(storage, NAME, "backup", epoch, backup);
    group.execute(archive.name(), NAME, "verify", 0, new Work.Verify(0, 0));
    group.execute(archive.name(), NAME, "restore", 0, restore());
  }

  private void fill() throws IOException {
    SplittableRandom random = new SplittableRandom(1);
    byte[] range = new byte[MIB];
    try (OutputStream out = Files.newOutputStream(source)) {
      for (int i = 0; i < SIZE_MIB; i++) {
        random.nextBytes(range);
        int data = i % 3 == 2 ? 0 : i % 8 == 0 ? MIB / 2 : MIB;
        Arrays.fill(range, data, MIB, (byte) 0);
        out.write(range);
      }
    }
  }

  private VolumeRecord record(String storage, String archive) {
    return VolumeRecord.builder()
        .version(1)
        .volume(NAME)
        .kind(VolumeKind.PLAIN)
        .sizeBytes((long) SIZE_MIB * MIB)
        .device(source.toString())
        .storage(storage)
        .archives(List.of(archive))
        .primary(archive)
        .build();
  }

  private Work restore() {
    return new Work.Restore(
        0,
        group.host(),
        Optional.empty(),
        restores.resolve("restored").toString(),
        Work.OverwriteMode.ONLY_EMPTY,
        0,
        Optional.empty());
  }
}

package io.backstay.cli.training;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * Backs up, verifies and restores a volume.
 *
 * @param restores a directory that restores can write to without a grant
 */
record TrainingVolume(TrainingGroup group, Path source, Path restores) {
  static final String NAME = "plain";
  private static final int MIB = 1 << 20;
  private static final int SIZE_MIB = 4;

  void use() throws IOException, InterruptedException, RefusedException {
    fill();
    String storage = group.only(Role.STORAGE);
    ServerRecord archive = group.archive();
    long epoch = group.add(record(storage, archive.name()));
    Work backup = new Work.FullBackup(archive.name(), archive.address(), 0);
    group.carryOut(storage, NAME, "backup", epoch, backup);
    group.carryOut(archive.name(), NAME, "verify", 0, new Work.Verify(0, 0));
    group.carryOut(archive.name(), NAME, "restore", 0, restore());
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

  private ProtectionRecord record(String storage, String archive) {
    return ProtectionRecord.builder()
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
        group.node(),
        Optional.empty(),
        restores.resolve("restored").toString(),
        Work.Overwrite.ONLY_EMPTY,
        0,
        Optional.empty());
  }
}

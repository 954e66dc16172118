package io.backstay.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SparseImageReaderTest {
  private static final long MIB = 1 << 20;

  @TempDir Path directory;

  @Test
  void aCopyHasTheSameDataAndAWholeNumberOfChunks() throws IOException {
    SparseImageReader original = image("original", 3 * MIB + 7, 5, 3 * MIB + 6);

    SparseImageReader copy = original.copyTo(directory.resolve("copy"));

    assertThat(copy.sizeBytes()).isEqualTo(4 * MIB);
    assertThat(Files.mismatch(original.path(), copy.path())).isEqualTo(original.sizeBytes());
    assertThat(Files.getPosixFilePermissions(copy.path()))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    assertThat(copy.dataOffsets()).containsExactly(0L, 3 * MIB);
  }

  @Test
  void aDifferenceIsFoundEvenWhereOneImageHasAHole() throws IOException {
    SparseImageReader thin = image("thin", 8 * MIB, 5);
    SparseImageReader changed = image("changed", 8 * MIB, 5, 8 * MIB - 1);

    assertThat(thin.mismatch(changed)).hasValue(8 * MIB - 1);
    assertThat(changed.mismatch(thin)).hasValue(8 * MIB - 1);
    assertThat(thin.mismatch(image("same", 8 * MIB, 5))).isEmpty();
    assertThat(thin.mismatch(image("longer", 9 * MIB, 5))).hasValue(8 * MIB);
  }

  @Test
  void unusableImagesAreRefusedWithTheReason() throws IOException {
    Map.of(
            directory.resolve("missing"),
            "no such file",
            directory,
            "not a regular file",
            Files.createFile(directory.resolve("nothing")),
            "is empty",
            Files.write(directory.resolve("vm"), new byte[] {'Q', 'F', 'I', (byte) 0xfb}),
            "qcow2")
        .forEach((path, reason) ->
            assertThatThrownBy(() -> SparseImageReader.openValidated(path))
                .isInstanceOfSatisfying(
                    BackstayException.class, e -> assertThat(e.error().found()).contains(reason)));
  }

  private SparseImageReader image(String name, long sizeBytes, long... nonZeroOffsets)
      throws IOException {
    Path path = directory.resolve(name);
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      file.setLength(sizeBytes);
      for (long offset : nonZeroOffsets) {
        file.seek(offset);
        file.write(1);
      }
    }
    return new SparseImageReader(path);
  }
}

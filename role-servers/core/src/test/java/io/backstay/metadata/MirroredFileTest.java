package io.backstay.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.FileDamage;
import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class MirroredFileTest {
  private static final Sample NEWEST = new Sample("vol0", 8);

  private final MemoryDisk disk = new MemoryDisk();
  private final Directory directory = disk.directory("/volumes/vol0");
  private final MirroredFile<Sample> file = new MirroredFile<>(directory, "metadata", Sample.class);

  record Sample(String volume, long gid) {}

  MirroredFileTest() throws IOException {
    file.writeDurably(new Sample("vol0", 7));
    file.writeDurably(NEWEST);
  }

  private void assertBothAreWhole() throws IOException {
    assertThat(directory.list()).containsExactly("metadata", "metadata-copy");
    assertThat(directory.read("metadata")).isEqualTo(directory.read("metadata-copy"));
  }

  @ParameterizedTest
  @EnumSource(FileDamage.class)
  void eitherCopySurvivesAnyDamageToTheOther(FileDamage damage) throws IOException {
    for (String name : new String[] {"metadata", "metadata-copy"}) {
      damage.applyTo(directory, name);
      assertThat(file.load()).contains(NEWEST);
      assertBothAreWhole();
    }
  }

  @Test
  void anUnreadableFileIsReplaced() throws IOException {
    disk.failReads("/volumes/vol0/metadata", 0, 4096);
    assertThat(file.load()).contains(NEWEST);
  }

  @Test
  void twoDamagedCopiesCountAsLostAndKeepTheirBytes() throws IOException {
    FileDamage.ONE_BIT.applyTo(directory, "metadata");
    FileDamage.HALF.applyTo(directory, "metadata-copy");
    assertThat(file.load()).isEmpty();
    assertThat(directory.list()).containsExactly("metadata-copy.damaged", "metadata.damaged");
    assertThat(file.load()).isEmpty();
  }
}

package io.backstay.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MetadataFileTest {
  private static final Sample SAMPLE = new Sample("vol0", 7, Optional.empty());

  private static final String GOLDEN =
      """
      backstay-metadata 3 crc32c=d1b9e896 bytes=54
      {
        "volume" : "vol0",
        "gid" : 7,
        "label" : null
      }\
      """;

  private final Directory directory = new MemoryDisk().directory("/volumes/vol0");
  private final MetadataFile<Sample> file = new MetadataFile<>(directory, "metadata", Sample.class);

  record Sample(String volume, long gid, Optional<String> label) {}

  private void put(String content) throws IOException {
    directory.writeAtomically("metadata", content.getBytes(StandardCharsets.UTF_8));
  }

  @Test
  void theFileMatchesTheDocumentedLayout() throws IOException {
    file.writeDurably(SAMPLE);
    assertThat(new String(directory.read("metadata"), StandardCharsets.UTF_8)).isEqualTo(GOLDEN);
  }

  @Test
  void writtenDataIsReadBackAndAMissingFileIsEmpty() throws IOException {
    assertThat(file.load()).isEmpty();
    put(GOLDEN);
    assertThat(file.load()).contains(SAMPLE);
  }

  @ParameterizedTest
  @CsvSource(
      quoteCharacter = '~',
      value = {
        "backstay-metadata 3, backstay-metadata 3x, first line",
        "crc32c=d1b9e896, crc32c=d1b9e897, checksum",
        "bytes=54, bytes=55, 55",
        "\"gid\" : 7, \"gid\" : 8, checksum",
        "\"label\" : null, \"label\" : nul, 53 bytes"
      })
  void damageIsReportedAndNeverReadRuleX9(String right, String wrong, String reason)
      throws Exception {
    put(GOLDEN.replace(right, wrong));
    assertThatThrownBy(file::load)
        .isInstanceOf(DamagedMetadataException.class)
        .hasMessageContaining(reason);
  }

  /** The file is intact and must not count as lost. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 4, 30})
  void aFileFromAnotherReleaseDoesNotCountAsDamaged(int version) throws Exception {
    put(GOLDEN.replace("backstay-metadata 3", "backstay-metadata " + version));
    assertThatThrownBy(file::load)
        .isNotInstanceOf(DamagedMetadataException.class)
        .hasMessageContaining("Nothing was changed. Use the release that wrote the file");
    assertThatThrownBy(new MirroredFile<>(directory, "metadata", Sample.class)::load)
        .isInstanceOf(UnsupportedFormatException.class);
    assertThat(directory.list()).containsExactly("metadata");
  }
}

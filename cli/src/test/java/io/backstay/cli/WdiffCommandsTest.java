package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.wlog.PackBuilder;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.WalbChecksum;
import io.backstay.wlog.WlogHeader;
import io.backstay.wlog.WlogWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.OptionalLong;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Converts, merges, applies and inspects files of walb and Backstay, undamaged and damaged. */
class WdiffCommandsTest extends OfflineCli {
  private static final String S512 =
      "5665e318f200707e6625a54dda9dce9092f3ec2e237689884b5880aa861f1ab0";
  private static final String S512_R512 =
      "02134aec0b8f89061d15923c99762fe7fd178fc55f1df8e032394aec8e00cae4";

  @ParameterizedTest
  @CsvSource({
    "sorted, snappy",
    "sorted, zstd:3",
    "sorted, none",
    "indexed, snappy",
    "indexed, lz4"
  })
  void applyingAConvertedWlogGivesTheSameImageAsItsReplay(String format, String compression)
      throws IOException {
    List<String> convert = new ArrayList<>(List.of("tool", "wlog-to-wdiff"));
    convert.addAll(List.of(sample("s512.wlog"), at("d.wdiff"), "--compression", compression));
    if (format.equals("indexed")) convert.add("--indexed");
    JsonNode made = json(0, "tool-wlog-to-wdiff", convert.toArray(String[]::new));
    assertThat(made.path("format").asText()).isEqualTo(format);
    assertThat(made.path("records").asLong()).isEqualTo(24 + 13 + 4);
    assertThat(made.path("fileBytes").asLong()).isEqualTo(Files.size(Path.of(at("d.wdiff"))));
    JsonNode done = json(0, "tool-apply-wdiff", "tool", "apply-wdiff", image(65536), at("d.wdiff"));
    assertThat(done.path("bytesWritten").asLong()).isPositive();
    assertThat(sha256(image())).isEqualTo(S512);
    assertThat(files()).containsExactly("d.wdiff", "image");
  }

  @Test
  void theWlogMayComeFromStdin() throws IOException {
    stdin = Files.readAllBytes(Path.of(sample("s512.wlog")));
    assertThat(execute("tool", "wlog-to-wdiff", "-", at("d.wdiff"))).as(err()).isZero();
    assertThat(execute("tool", "apply-wdiff", image(65536), at("d.wdiff"))).isZero();
    assertThat(sha256(image())).isEqualTo(S512);
  }

  @ParameterizedTest
  @ValueSource(strings = {"sorted", "indexed"})
  void mergedWdiffsOfBothFormatsGiveTheCombinedImage(String format) throws IOException {
    List<String> merge = new ArrayList<>(List.of("tool", "merge-wdiff", "--to", at("m.wdiff")));
    merge.addAll(List.of(sample("s512.sorted.snappy.wdiff"), sample("r512.indexed.snappy.wdiff")));
    if (format.equals("indexed")) merge.add("--indexed");
    JsonNode made = json(0, "tool-merge-wdiff", merge.toArray(String[]::new));
    assertThat(made.path("inputs").asInt()).isEqualTo(2);
    assertThat(execute("tool", "apply-wdiff", image(65536), at("m.wdiff"))).isZero();
    assertThat(sha256(image())).isEqualTo(S512_R512);
  }

  @Test
  void severalWdiffsAreAppliedInTheOrderGiven() throws IOException {
    String older = sample("s512.sorted.gzip.wdiff");
    String newer = sample("r512.sorted.snappy.wdiff");
    assertThat(execute("tool", "apply-wdiff", image(65536), older, newer)).as(err()).isZero();
    assertThat(sha256(image())).isEqualTo(S512_R512);
  }

  @Test
  void wdiffsBeyondTheOpenFileLimitAreMergedInGroups() throws IOException {
    List<String> merge = new ArrayList<>(List.of("tool", "merge-wdiff", "--to", at("m.wdiff")));
    for (int i = 0; i < 150; i++) merge.add(sample("s512.sorted.snappy.wdiff"));
    merge.add(sample("r512.sorted.snappy.wdiff"));
    assertThat(execute(merge.toArray(String[]::new))).as(err()).isZero();
    assertThat(execute("tool", "apply-wdiff", image(65536), at("m.wdiff"))).isZero();
    assertThat(sha256(image())).isEqualTo(S512_R512);
    assertThat(files()).containsExactly("image", "m.wdiff");
  }

  @Test
  void aLogLargerThanMemoryIsSpilledInPiecesAndMerged() throws IOException {
    byte[] image = new byte[1 << 20];
    Path wlog = directory.resolve("long.wlog");
    writeLongWlog(wlog, image, 160);
    assertThat(Files.size(wlog)).isGreaterThan(150L << 20);
    assertThat(execute("tool", "wlog-to-wdiff", wlog.toString(), at("d.wdiff"))).as(err()).isZero();
    assertThat(execute("tool", "apply-wdiff", image(image.length), at("d.wdiff"))).isZero();
    assertThat(Arrays.equals(Files.readAllBytes(Path.of(image())), image)).isTrue();
    assertThat(files()).containsExactly("d.wdiff", "image", "long.wlog");
  }

  @Test
  void anExistingFileIsNotOverwritten() throws IOException {
    Files.writeString(directory.resolve("d.wdiff"), "mine");
    String[][] commands = {
      {"tool", "wlog-to-wdiff", sample("s512.wlog"), at("d.wdiff")},
      {"tool", "merge-wdiff", "--to", at("d.wdiff"), sample("s512.sorted.snappy.wdiff")}
    };
    for (String[] command : commands) {
      assertThat(execute(command)).isEqualTo(4);
      assertThat(err()).contains("[not-empty, exit 4]");
    }
    assertThat(Files.readString(directory.resolve("d.wdiff"))).isEqualTo("mine");
  }

  @Test
  void aDamagedOrTruncatedInputLeavesNoNewFile() throws IOException {
    byte[] wlog = Files.readAllBytes(Path.of(sample("s512.wlog")));
    byte[] damaged = wlog.clone();
    damaged[4096 + 512]++;
    byte[] wdiff = Files.readAllBytes(Path.of(sample("s512.sorted.snappy.wdiff")));
    Path bad = directory.resolve("bad");
    for (byte[] content : List.of(damaged, Arrays.copyOf(wlog, 7000), new byte[9000], wdiff)) {
      Files.write(bad, content);
      assertThat(execute("tool", "wlog-to-wdiff", bad.toString(), at("d.wdiff"))).isEqualTo(1);
      assertThat(err()).contains("the file is not in the expected format");
    }
    for (byte[] content : List.of(Arrays.copyOf(wdiff, 5000), new byte[9000], wlog)) {
      Files.write(bad, content);
      assertThat(execute("tool", "merge-wdiff", "--to", at("d.wdiff"), bad.toString()))
          .isEqualTo(1);
      assertThat(err()).contains("the file is not in the expected format", bad.toString());
    }
    assertThat(files()).containsExactly("bad");
  }

  @Test
  void aDamagedWdiffLeavesTheImageUnchanged() throws IOException {
    byte[] wdiff = Files.readAllBytes(Path.of(sample("s512.sorted.snappy.wdiff")));
    wdiff[wdiff.length - 4097] ^= 1; // The last payload.
    Path damaged = Files.write(directory.resolve("damaged"), wdiff);
    String image = image(65536);
    assertThat(
            execute("tool", "apply-wdiff", image, sample("r512.sorted.snappy.wdiff"), damaged + ""))
        .isEqualTo(1);
    assertThat(Files.readAllBytes(Path.of(image))).containsOnly(0);
  }

  @Test
  void anImageSmallerThanTheVolumeIsRefused() throws IOException {
    assertThat(execute("tool", "apply-wdiff", image(512), sample("s512.sorted.snappy.wdiff")))
        .isEqualTo(4);
    assertThat(err()).contains("[too-small, exit 4]", "truncate -s ");
  }

  @Test
  void aMissingFileExitsWith6() {
    assertThat(execute("tool", "wlog-to-wdiff", at("none"), at("d.wdiff"))).isEqualTo(6);
    assertThat(execute("tool", "merge-wdiff", "--to", at("d.wdiff"), at("none"))).isEqualTo(6);
    assertThat(execute("tool", "apply-wdiff", at("none"), sample("s512.sorted.snappy.wdiff")))
        .isEqualTo(6);
    assertThat(execute("tool", "inspect", at("none"))).isEqualTo(6);
    assertThat(
            execute("tool", "merge-wdiff", "--to", at("no/d"), sample("s512.sorted.snappy.wdiff")))
        .isEqualTo(6);
  }

  @Test
  void anUnknownCompressionExitsWith2() {
    assertThat(
            execute("tool", "wlog-to-wdiff", sample("s512.wlog"), at("d"), "--compression", "rar"))
        .isEqualTo(2);
    assertThat(err()).contains("none, gzip, snappy, lzma, lz4 or zstd");
  }

  @Test
  void aSortedWdiffIsShownInWalbTerms() throws IOException {
    JsonNode shown =
        json(0, "tool-inspect-wdiff", "tool", "inspect", "--records", sample("full.sorted.wdiff"));
    assertThat(shown.path("format").asText()).isEqualTo("sorted");
    assertThat(shown.path("packs").asInt()).isOne();
    assertThat(shown.path("records")).hasSize(2);
    assertThat(shown.path("records").path(1).path("io_address").asLong()).isOne();
    assertThat(shown.path("totals").path("normalBytes").asLong()).isEqualTo(1024);
    assertThat(shown.path("totals").path("endSector").asLong()).isEqualTo(2);
  }

  @Test
  void anIndexedWdiffIsShownWithThePiecesOfItsPayloads() throws IOException {
    String file = sample("bigdiscard.indexed.snappy.wdiff");
    JsonNode shown = json(0, "tool-inspect-wdiff", "tool", "inspect", "--records", file);
    assertThat(shown.path("n_data").asInt()).isEqualTo(3);
    List<Integer> offsets = new ArrayList<>();
    for (JsonNode record : shown.path("records"))
      if (record.path("kind").asText().equals("normal"))
        offsets.add(record.path("io_offset").asInt());
    assertThat(offsets).containsExactly(0, 2);
    out.reset();
    assertThat(execute("tool", "inspect", file)).isZero();
    assertThat(out()).contains("indexed wdiff, uuid", "nothing is wrong");
  }

  @Test
  void damageIsReportedWithItsPositionAndExitsWith10() throws IOException {
    byte[] wdiff = Files.readAllBytes(Path.of(sample("s512.sorted.snappy.wdiff")));
    wdiff[32 + 4096 + 5] ^= 1; // The first payload.
    Path damaged = Files.write(directory.resolve("damaged"), wdiff);
    JsonNode shown = json(10, "tool-inspect-wdiff", "tool", "inspect", damaged.toString());
    assertThat(shown.path("findingsCount").asLong()).isOne();
    assertThat(shown.path("totals").path("normal").asLong()).isGreaterThan(1);
    wdiff[32 + 4096 + 5] ^= 1;
    Files.write(damaged, Arrays.copyOf(wdiff, 5000));
    shown = json(10, "tool-inspect-wdiff", "tool", "inspect", damaged.toString());
    assertThat(shown.path("findings").path(0).path("found").asText())
        .contains("the middle of a pack");
    assertThat(execute("tool", "inspect", "--format", "wdiff", sample("s512.wlog"))).isEqualTo(1);
  }

  /** Packs of 15 writes of 64 KiB, all to the same MiB. */
  private static void writeLongWlog(Path wlog, byte[] image, int packs) throws IOException {
    Random random = new Random(7);
    int salt = 99;
    try (FileChannel file =
        FileChannel.open(wlog, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      WlogWriter writer =
          WlogWriter.begin(
              file, new WlogHeader(512, salt, new SessionUuid(1, 2), 0, OptionalLong.empty()));
      for (int i = 0; i < packs; i++) {
        PackBuilder pack = new PackBuilder(512, writer.nextLsid());
        ByteBuffer data = ByteBuffer.allocate(15 * 65536);
        for (int record = 0; record < 15; record++) {
          int at = 512 * random.nextInt(image.length / 512 - 127);
          byte[] write = new byte[65536];
          // Half of the data is random, so that it does not compress to almost nothing.
          for (int from = 0; from < 32768; from += 8)
            ByteBuffer.wrap(write).putLong(from, random.nextLong());
          System.arraycopy(write, 0, image, at, write.length);
          pack.addWrite(at / 512, 128, WalbChecksum.of(ByteBuffer.wrap(write), salt));
          data.put(write);
        }
        PackHeader header = pack.build();
        writer.writePackHeader(header);
        writer.writeData(data.flip());
      }
      writer.finish();
    }
  }

  private String at(String name) {
    return directory.resolve(name).toString();
  }

  private String image() {
    return at("image");
  }

  private String image(int bytes) throws IOException {
    return Files.write(directory.resolve("image"), new byte[bytes]).toString();
  }

  private List<String> files() throws IOException {
    try (Stream<Path> all = Files.list(directory)) {
      return all.map(file -> file.getFileName().toString()).sorted().toList();
    }
  }

  private static String sha256(String file) throws IOException {
    try {
      return HexFormat.of()
          .formatHex(
              MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(Path.of(file))));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  private static String sample(String name) {
    return walbSample(name).toString();
  }
}

package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.fake.SchemaValidator;
import io.backstay.wire.Cbor;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.PackBuilder;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.SuperSector;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Inspects files that walb-tools made, undamaged and damaged. */
class InspectTest extends OfflineCli {
  @Test
  void anIntactWlogIsShownInWalbTerms() throws IOException {
    JsonNode shown =
        json(0, "tool-inspect-wlog", "tool", "inspect", walbSample("hand.wlog").toString());
    JsonNode wlog = shown.path("wlogs").path(0);
    assertThat(wlog.path("uuid").asText()).isEqualTo("000102030405060708090a0b0c0d0e0f");
    assertThat(wlog.path("log_checksum_salt").asText()).isEqualTo("12345678");
    assertThat(wlog.path("end_lsid").isNull()).isTrue();
    assertThat(wlog.path("reachedLsid").asLong()).isEqualTo(14);
    assertThat(wlog.path("endedBy").asText()).isEqualTo("end-block");
    assertThat(shown.path("totals").path("normalBytes").asLong()).isEqualTo(13 * 512);
    assertThat(shown.has("packs")).isFalse();
  }

  @Test
  void recordsAreShownOnRequest() throws IOException {
    String file = walbSample("s512.wlog").toString();
    JsonNode shown = json(0, "tool-inspect-wlog", "tool", "inspect", "--records", file);
    assertThat(shown.path("packs")).hasSize(7);
    assertThat(shown.path("packs").path(0).path("logpack_lsid").asLong()).isEqualTo(1000);
    JsonNode totals = shown.path("totals");
    assertThat(totals.path("normal").asLong()).isEqualTo(24);
    assertThat(totals.path("discard").asLong()).isEqualTo(13);
    assertThat(totals.path("padding").asLong()).isEqualTo(4);

    out.reset();
    assertThat(execute("tool", "inspect", "--records", file, "-o", "jsonl")).isZero();
    List<String> lines = out().lines().toList();
    assertThat(lines).hasSize(8);
    assertThat(
            SchemaValidator.of("tool-inspect-wlog")
                .violations(Cbor.jsonMapper().readTree(lines.getLast())))
        .isEmpty();
  }

  @Test
  void severalWlogsCanBeReadFromStdin() throws IOException {
    stdin = Files.readAllBytes(walbSample("r4096.wlog"));
    JsonNode shown = json(0, "tool-inspect-wlog", "tool", "inspect", "-");
    assertThat(shown.path("findings")).isEmpty();
  }

  @Test
  void damageIsReportedWithItsPositionAndExitsWith10() throws IOException {
    byte[] bytes = Files.readAllBytes(walbSample("s512.wlog"));
    bytes[4096 + 512]++;
    Path damaged = Files.write(directory.resolve("damaged.wlog"), bytes);
    JsonNode shown = json(10, "tool-inspect-wlog", "tool", "inspect", damaged.toString());
    assertThat(shown.path("findingsCount").asLong()).isOne();
    JsonNode finding = shown.path("findings").path(0);
    assertThat(finding.path("offsetBytes").asLong()).isEqualTo(4096 + 512);
    assertThat(finding.path("lsid").asLong()).isEqualTo(1001);

    out.reset();
    assertThat(execute("tool", "inspect", damaged.toString())).isEqualTo(10);
    assertThat(out()).contains("1 findings:", "byte 4608, lsid 1001: ");
  }

  @Test
  void aTruncatedWlogIsAFinding() throws IOException {
    byte[] bytes = Files.readAllBytes(walbSample("s512.wlog"));
    Path cut = Files.write(directory.resolve("cut.wlog"), Arrays.copyOf(bytes, 7000));
    JsonNode shown = json(10, "tool-inspect-wlog", "tool", "inspect", cut.toString());
    assertThat(shown.path("wlogs").path(0).path("endedBy").isNull()).isTrue();
  }

  @Test
  void anInvalidFileExitsWith1AndAMissingFileWith6() throws IOException {
    String image = walbSample("ldev512.img").toString();
    assertThat(execute("tool", "inspect", "--format", "wlog", image)).isEqualTo(1);
    assertThat(err()).contains("the file is not in the expected format", "not a wlog: ");
    assertThat(
            execute(
                "tool", "inspect", "--format", "log-device", walbSample("s512.wlog").toString()))
        .isEqualTo(1);
    assertThat(err()).contains("not a log device: ");
    Path small = Files.write(directory.resolve("small"), new byte[100]);
    assertThat(execute("tool", "inspect", "--format", "log-device", small.toString())).isEqualTo(1);
    assertThat(execute("tool", "inspect", small.toString())).isEqualTo(1);
    assertThat(err()).contains("no valid header of a wlog, wdiff or log device");
    assertThat(execute("tool", "inspect", directory.resolve("none").toString())).isEqualTo(6);
    assertThat(out.size()).isZero();
  }

  @Test
  void aWalbLogDeviceIsShown() throws IOException {
    String image = walbSample("ldev512.img").toString();
    JsonNode shown = json(0, "tool-inspect-log-device", "tool", "inspect", image, "--records");
    assertThat(shown.path("super").path("name").asText()).isEqualTo("smpl");
    assertThat(shown.path("super").path("place").asText()).isEqualTo("first");
    assertThat(shown.path("super").path("ring_buffer_size").asLong()).isEqualTo(110);
    assertThat(shown.path("ringOffsetBytes").asLong()).isEqualTo(5120);
    assertThat(shown.path("end_lsid").asLong()).isEqualTo(2118);
    assertThat(shown.path("packs").findValuesAsText("logpack_lsid"))
        .containsExactly("2070", "2089", "2090", "2096");
    assertThat(shown.path("packs").path(2).path("offsetBytes").asLong()).isEqualTo(5120);
  }

  @Test
  void aTornPackAndATornSuperSectorAreFindings() throws IOException {
    byte[] image = Files.readAllBytes(walbSample("ldev512.img"));
    image[16 * 512 + 512 + 7]++; // The first data of the pack at lsid 2096.
    Path torn = Files.write(directory.resolve("torn"), image);
    JsonNode shown = json(10, "tool-inspect-log-device", "tool", "inspect", torn.toString());
    assertThat(shown.path("findings").path(0).path("found").asText()).startsWith("a torn pack: ");

    out.reset();
    image = deviceOfOurs();
    image[4096 + 200]++;
    Path second = Files.write(directory.resolve("second"), image);
    shown = json(10, "tool-inspect-log-device", "tool", "inspect", second.toString());
    assertThat(shown.path("super").path("place").asText()).isEqualTo("second");
    assertThat(shown.path("findings").path(0).path("found").asText())
        .startsWith("first super sector: super sector checksum mismatch");
    assertThat(shown.path("totals").path("discard").asLong()).isOne();
  }

  @Test
  void aDeviceThatIsSmallerThanItsRingIsAFinding() throws IOException {
    byte[] image = Files.readAllBytes(walbSample("ldev512.img"));
    Path small = Files.write(directory.resolve("small"), Arrays.copyOf(image, 50 * 512));
    JsonNode shown = json(10, "tool-inspect-log-device", "tool", "inspect", small.toString());
    assertThat(shown.path("findings").path(0).path("offsetBytes").asLong()).isEqualTo(50 * 512);
    assertThat(shown.path("end_lsid").asLong()).isEqualTo(2070);
  }

  @Test
  void aLogThatEndsBeforeTheWrittenLsidIsAFinding() throws IOException {
    byte[] image = deviceOfOurs();
    image[3 * 4096 + 30]++;
    Path broken = Files.write(directory.resolve("broken"), image);
    JsonNode shown = json(10, "tool-inspect-log-device", "tool", "inspect", broken.toString());
    JsonNode finding = shown.path("findings").path(0);
    assertThat(finding.path("lsid").asLong()).isZero();
    assertThat(finding.path("offsetBytes").asLong()).isEqualTo(3 * 4096);
    assertThat(finding.path("found").asText())
        .startsWith("the log ends here, below written_lsid 1");
  }

  /** A log device with both super sectors and one pack, which is completely applied. */
  private static byte[] deviceOfOurs() {
    byte[] image = new byte[10 * 4096];
    LogLayout layout = LogLayout.forDevice(4096, image.length);
    SuperSector sector =
        SuperSector.forEmptyLog(layout, 7, new SessionUuid(1, 2), "ours", 0, 2048).withLsids(0, 1);
    sector.write(ByteBuffer.wrap(image).position(LogLayout.FIRST_SUPER_BYTES));
    sector.write(ByteBuffer.wrap(image).position((int) layout.secondSuperOffsetBytes()));
    PackBuilder pack = new PackBuilder(4096, 0);
    pack.addDiscard(0, 2048);
    pack.build().write(ByteBuffer.wrap(image).position((int) layout.physicalOffsetBytes(0)), 7);
    return image;
  }
}

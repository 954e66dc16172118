package io.backstay.wdiff;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.Compression;
import io.backstay.wdiff.DiffPack.ReadResult;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wlog.WalbChecksum;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The bytes of each part of a wdiff, and each rule that makes a wdiff invalid. */
class WdiffFormatsTest {
  private static final DiffRecord NORMAL =
      new DiffRecord(8, 2, Kind.NORMAL, Compression.Type.ZSTD, 0, 100, 0x11223344);
  private static final DiffRecord DISCARD =
      DiffRecord.createWithoutPayload(0x102030, 5, Kind.DISCARD, 100);

  @Test
  void aFileThatIsNotAWdiffIsReportedAsSuch() {
    assertThatThrownBy(() -> DiffHeader.read(ByteBuffer.allocate(31)))
        .isInstanceOf(MalformedDiffException.class)
        .hasMessage("not a wdiff: the header needs 32 bytes, found 31");
    assertThatThrownBy(() -> DiffHeader.read(ByteBuffer.allocate(64)))
        .hasMessage("unknown wdiff format: version 0, format 0; expected version 2, format 0 or 1");
    assertThatThrownBy(() -> DiffHeader.read(ByteBuffer.wrap(new byte[40]).put(9, (byte) 7)))
        .hasMessageStartingWith(
            "not a wdiff: checksum 00000000, but the first 32 bytes have checksum");
  }

  @ParameterizedTest
  @CsvSource({
    "4, 128, 'checksum'",
    "6, 2, 'a pack has flags 02'",
    "6, 1, 'the last pack has 2 records and a body of 100 bytes, expected none'",
    "8, 99, 'the body has 99 bytes and its records add up to 100; the two must be equal and at most 33554432'",
    "16, 1056816, 'record 1 is for sector 1056816, but the previous one extends to 1056818'",
    "24, 0, 'record 0: a NORMAL record of 0 sectors, expected 1 to 65536'",
    "24, 65537, 'record 0: a NORMAL record of 65537 sectors'",
    "28, 1, 'record 0: flags 01, expected 0, 2 or 4'",
    "28, 6, 'record 0: flags 06'",
    "28, 2, 'record 0: a ALLZERO record with a payload: compression ZSTD, 100 bytes'",
    "29, 6, 'record 0: compression 6, expected 0 to 5'",
    "29, 0, 'record 0: a payload of 100 bytes with compression NONE is not valid for 2 sectors'",
    "32, 1, 'record 0: a payload at byte 1 of the body, but the previous payloads end at 0'",
    "36, 0, 'record 0: a payload of 0 bytes with compression ZSTD is not valid for 2 sectors'",
    "36, 1024, 'record 0: a payload of 1024 bytes with compression ZSTD is not valid for 2 sectors'",
    "55, -1, 'record 1: a record of 5 sectors at sector'",
    "56, 0, 'record 1: a DISCARD record of 0 sectors'"
  })
  void aPackThatBreaksARuleIsInvalidAndSaysWhich(int at, int value, String found) {
    ByteBuffer pack = ByteBuffer.allocate(4096).order(ByteOrder.LITTLE_ENDIAN);
    new DiffPack(List.of(NORMAL, DISCARD), 100).writeHeader(pack);
    pack.flip();
    boolean wide = at == 16 || at == 24 || at == 8 || at == 32 || at == 36 || at == 56;
    if (wide) pack.putInt(at, value);
    else pack.put(at, (byte) value);
    if (!found.equals("checksum")) pack.putInt(0, 0).putInt(0, WalbChecksum.of(pack, 0));
    assertThat(DiffPack.read(pack))
        .isInstanceOfSatisfying(
            ReadResult.Invalid.class, invalid -> assertThat(invalid.reason()).contains(found));
  }

  @Test
  void aPackWithTooManyRecordsIsInvalid() {
    ByteBuffer pack = ByteBuffer.allocate(4096).order(ByteOrder.LITTLE_ENDIAN);
    pack.putShort(4, (short) 128).putInt(0, 0).putInt(0, WalbChecksum.of(pack, 0));
    assertThat(DiffPack.read(pack))
        .isEqualTo(new ReadResult.Invalid("a pack has 128 records, but the limit is 127"));
  }

  @Test
  void theOffsetOfARecordWithoutPayloadIsIgnored() {
    ByteBuffer pack = ByteBuffer.allocate(4096).order(ByteOrder.LITTLE_ENDIAN);
    new DiffPack(List.of(NORMAL, DISCARD), 100).writeHeader(pack);
    pack.flip().putInt(64, 7777);
    pack.putInt(0, 0).putInt(0, WalbChecksum.of(pack, 0));
    assertThat(DiffPack.read(pack))
        .isEqualTo(new ReadResult.Pack(new DiffPack(List.of(NORMAL, DISCARD), 100)));
  }

  @Test
  void anUnsortedPackCannotBeCreated() {
    DiffRecord overlapping = DiffRecord.createWithoutPayload(9, 1, Kind.ALLZERO, 100);
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new DiffPack(List.of(NORMAL, overlapping), 100))
        .withMessage("record 1 is for sector 9, but the previous one extends to 10");
  }

  @Test
  void theEndOfAnIndexedWdiffFitsItsFile() {
    ByteBuffer out = ByteBuffer.allocate(24);
    new IndexFooter(0x40, 2, 3).write(out);
    assertThatThrownBy(() -> IndexFooter.read(out.flip(), 0x40 + 96 + 24 + 1))
        .isInstanceOf(MalformedDiffException.class)
        .hasMessage("2 records at byte 64 do not fit a file of 185 bytes");
  }
}

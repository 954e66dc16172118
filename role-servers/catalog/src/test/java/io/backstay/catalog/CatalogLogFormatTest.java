package io.backstay.catalog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.catalog.CatalogLogFormat.CatalogFileKind;
import io.backstay.catalog.CatalogLogFormat.Entry;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.wire.Cbor;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

class CatalogLogFormatTest {
  private static final byte[] RELEASED =
      Cbor.write(
          new CatalogChange.Batch(List.of(new CatalogChange.ReservationReleased("vol0", 7))));

  @Test
  void aLogMatchesTheDocumentedLayout() {
    assertThat(HexFormat.of().formatHex(log(3, new Entry(41, RELEASED))))
        .isEqualTo(
            "424b53434154"
                + "4c47" // magic BKSCATLG
                + "05000000" // format version
                + "0300000000000000" // generation
                + "02270947" // CRC32C of the header
                + "424b4345" // magic BKCE
                + "38000000" // body bytes
                + "2900000000000000" // revision 41
                + "a37fea32" // CRC32C of the entry
                + "bf676368616e67657381" // {"changes": [
                + "bf626973747265736572766174696f6e2d72656c6561736564" // {"is":
                // "reservation-released"
                + "66766f6c756d6564766f6c30" // "volume": "vol0"
                + "6565706f636807ffff"); // "epoch": 7}]}
  }

  @Test
  void aSnapshotMatchesTheDocumentedLayout() {
    CatalogState.Snapshot empty = CatalogFixtures.EMPTY.snapshot();
    assertThat(
            HexFormat.of()
                .formatHex(CatalogLogFormat.encodeSnapshot(1, new Entry(0, Cbor.write(empty)))))
        .isEqualTo(
            "424b53434154534e" // magic BKSCATSN
                + "05000000" // format version
                + "0100000000000000" // generation
                + "5432ec36" // CRC32C of the header
                + "424b4345" // magic BKCE
                + "58000000" // body bytes
                + "0000000000000000" // revision
                + "ff13039e" // CRC32C of the entry
                + "bf67686973746f7279" // {"history":
                + "bf62696468303030303030306165666f726b7380ff" // {"id": "0000000a", "forks": []}
                + "6567726f75706167" // "group": "g"
                + "677365727665727380" // "servers": []
                + "67766f6c756d657380" // "volumes": []
                + "6c7265736572766174696f6e7380" // "reservations": []
                + "6665706f636873bfff" // "epochs": {}
                + "65656e646564bfffff"); // "ended": {}}
  }

  @Test
  void writtenDataIsReadBack() throws IOException {
    byte[] file = log(9, new Entry(0, new byte[] {1}), new Entry(1, new byte[] {2, 3}));
    CatalogLogFormat.Contents contents = CatalogLogFormat.read("log", CatalogFileKind.LOG, 9, file);
    assertThat(contents.entries()).extracting(Entry::revision).containsExactly(0L, 1L);
    assertThat(contents.entries().getLast().body()).containsExactly(2, 3);
    assertThat(contents.tornBytes()).isZero();
  }

  @Test
  void aLogTruncatedInItsLastEntryKeepsAllEarlierEntries() throws IOException {
    Entry[] entries = {new Entry(0, RELEASED), new Entry(1, RELEASED)};
    byte[] whole = log(1, entries);
    int firstEnd = log(1, entries[0]).length;
    for (int length = firstEnd; length < whole.length; length++) {
      CatalogLogFormat.Contents contents =
          CatalogLogFormat.read("log", CatalogFileKind.LOG, 1, Arrays.copyOf(whole, length));
      assertThat(contents.entries()).as("cut at %d", length).hasSize(1);
      assertThat(contents.tornBytes()).isEqualTo(length - firstEnd);
    }
  }

  @Test
  void aLastEntryWithAnyByteChangedIsATornTail() throws IOException {
    byte[] whole = log(1, new Entry(0, RELEASED), new Entry(1, RELEASED));
    int firstEnd = log(1, new Entry(0, RELEASED)).length;
    for (int at = firstEnd; at < whole.length; at++) {
      byte[] torn = whole.clone();
      torn[at] ^= 0x40;
      CatalogLogFormat.Contents contents =
          CatalogLogFormat.read("log", CatalogFileKind.LOG, 1, torn);
      assertThat(contents.entries()).as("byte %d", at).hasSize(1);
    }
  }

  @Test
  void zeroesAfterTheLastEntryAreATornTail() throws IOException {
    byte[] whole = log(1, new Entry(0, RELEASED));
    CatalogLogFormat.Contents contents =
        CatalogLogFormat.read(
            "log", CatalogFileKind.LOG, 1, Arrays.copyOf(whole, whole.length + 4096));
    assertThat(contents.entries()).hasSize(1);
    assertThat(contents.tornBytes()).isEqualTo(4096);
  }

  @Test
  void anyByteChangedBeforeAValidEntryIsRefused() throws IOException {
    byte[] whole = log(1, new Entry(0, RELEASED), new Entry(1, RELEASED));
    int firstEnd = log(1, new Entry(0, RELEASED)).length;
    for (int at = 0; at < firstEnd; at++) {
      byte[] damaged = whole.clone();
      damaged[at] ^= 0x01;
      assertThatThrownBy(() -> CatalogLogFormat.read("log-1 in d", CatalogFileKind.LOG, 1, damaged))
          .as("byte %d", at)
          .isInstanceOf(IOException.class)
          .hasMessageContaining("log-1 in d");
    }
  }

  @Test
  void damageIsReportedWithItsPosition() {
    byte[] damaged = log(1, new Entry(0, RELEASED), new Entry(1, RELEASED));
    damaged[CatalogLogFormat.HEADER_BYTES + CatalogLogFormat.ENTRY_HEADER_BYTES] ^= 0x01;
    int next = log(1, new Entry(0, RELEASED)).length;
    assertThatThrownBy(() -> CatalogLogFormat.read("log-1 in d", CatalogFileKind.LOG, 1, damaged))
        .isInstanceOf(DamagedLogException.class)
        .hasMessageContaining("log-1 in d is damaged at byte 24")
        .hasMessageContaining("at byte " + next);
  }

  @Test
  void aFileOfAnotherKindGenerationOrFormatVersionIsRefused() {
    byte[] log = log(1, new Entry(0, RELEASED));
    assertThatThrownBy(() -> CatalogLogFormat.read("x", CatalogFileKind.SNAPSHOT, 1, log))
        .hasMessageContaining("header of a catalog snapshot");
    assertThatThrownBy(() -> CatalogLogFormat.read("x", CatalogFileKind.LOG, 2, log))
        .hasMessageContaining("generation 1");
    for (int version : new int[] {4, 6}) {
      ByteBuffer other =
          ByteBuffer.wrap(log.clone()).order(ByteOrder.LITTLE_ENDIAN).putInt(8, version);
      CRC32C crc = new CRC32C();
      crc.update(other.array(), 0, 20);
      other.putInt(20, (int) crc.getValue());
      assertThatThrownBy(() -> CatalogLogFormat.read("x", CatalogFileKind.LOG, 1, other.array()))
          .isInstanceOf(UnsupportedFormatException.class)
          .hasMessageContaining("format version %d, but this release reads", version);
    }
  }

  @Test
  void fileNamesSortByGenerationAndAreReadBack() {
    assertThat(CatalogFileKind.LOG.fileName(12)).isEqualTo("log-0000000012");
    assertThat(CatalogFileKind.LOG.generation("log-0000000012")).contains(12L);
    assertThat(CatalogFileKind.LOG.generation("snapshot-0000000012")).isEmpty();
    assertThat(CatalogFileKind.SNAPSHOT.generation("snapshot-0000000012.tmp")).isEmpty();
  }

  private static byte[] log(long generation, Entry... entries) {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    file.writeBytes(CatalogLogFormat.encodeHeader(CatalogFileKind.LOG, generation).array());
    for (Entry entry : entries) file.writeBytes(CatalogLogFormat.encodeEntry(entry).array());
    return file.toByteArray();
  }
}

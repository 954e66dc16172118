package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.platform.Directory;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class CatalogCopyTest {
  @Test
  void aCopyMatchesTheDocumentedLayout() throws Exception {
    CatalogCopy copy =
        new CatalogCopy(
            Instant.parse("2026-11-21T12:00:00Z"),
            RecordFixtures.catalogRecords(
                new CatalogVersion(new GroupHistory("0000000a", List.of()), 5),
                "g",
                List.of(),
                List.of(),
                List.of()));
    assertThat(HexFormat.of().formatHex(copy.encode()))
        .isEqualTo(
            "424b4343" // magic
                + "02000000" // version
                + "ae000000" // content bytes
                + "913f5848" // checksum of header and content
                + "bf69636f6e6669726d656474323032362d31312d32315431323a30303a30305a" // {"confirmed": "2026-11-21T12:00:00Z"
                + "677265636f726473bf6269736f636174616c6f672d7265636f726473" // "records": {"is":
                // "catalog-records"
                + "6776657273696f6ebf67686973746f7279bf62696468303030303030306165666f726b7380ff" // "version": {"history": {..}
                + "687265766973696f6e05ff" // "revision": 5}
                + "6567726f75706167" // "group": "g"
                + "6773657276657273806e73657276657256657273696f6e73bfff" // "servers": [],
                // "serverVersions": {}
                + "6d766f6c756d655265636f726473806c7265736572766174696f6e7380ffff"); // "volumeRecords":
    // [],
    // "reservations":
    // []}}
    assertThat(CatalogCopy.decode(copy.encode())).isEqualTo(copy);
  }

  @Test
  void anOlderCopyIsRefusedButADamagedOneCountsAsMissing() throws Exception {
    Directory directory = new MemoryDisk().directory("/server");
    byte[] older = HexFormat.of().parseHex("424b43430100000002000000e91dcb54bfff");
    directory.writeAtomically(CatalogCopy.FILE, older);
    assertThatThrownBy(() -> CatalogCopy.load(directory))
        .isInstanceOf(UnsupportedFormatException.class);

    older[4] ^= 8;
    directory.writeAtomically(CatalogCopy.FILE, older);
    assertThat(CatalogCopy.load(directory)).isEmpty();
  }
}

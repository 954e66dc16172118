package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogService;
import io.backstay.catalog.RecordSigner;
import io.backstay.device.FileDirectory;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.twin.Brief;
import io.backstay.wire.CatalogProof;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A catalog that has lost files never starts empty (rule P1). */
class LostCatalogIT {
  private static final Instant NOON = Instant.parse("2026-12-22T12:00:00Z");

  @TempDir private Path directory;
  private Layout layout;
  private GroupFile group;
  private Path kept;
  private History history = History.first(new Random(1));

  @BeforeEach
  void make() throws Exception {
    layout = new Layout(directory);
    try (Setup setup = new Setup(layout, Time.system())) {
      group = setup.make(GroupOptions.DEFAULT);
    }
    kept = Files.createDirectories(layout.serverDirectory("c0").resolve("catalog"));
  }

  private void copy(String server, long revision, Instant at) throws IOException {
    Reply.CatalogRecords records =
        Brief.catalogRecords(
            new CatalogMark(history, revision), group.group(), List.of(), List.of(), List.of());
    new CatalogCopy(at, records.provenBy(signer().sign(Cbor.write(CatalogProof.of(records)))))
        .store(FileDirectory.at(layout.serverDirectory(server)));
  }

  private Signer signer() throws IOException {
    return Signer.load(
        layout.certificates().resolve("c0-signing.key"),
        layout.certificates().resolve("c0-signing.crt"));
  }

  /** See rule J5. A server that returns from a rehearsal has the highest revision. */
  @Test
  void theNewestCopyIsChosenFromTheHistoryThatMostServersKnow() throws Exception {
    Files.writeString(kept.resolve("snapshot-0000000004"), "damaged");
    History original = history;
    copy("a0", 7, NOON);
    copy("p0", 9, NOON.plusSeconds(1));
    history = original.fork(7, new Random(2));
    copy("s0", 1L << 40, NOON.plusSeconds(2));
    assertThat(lost().replace()).contains(NOON.plusSeconds(1));
  }

  private CatalogMark started() throws Exception {
    Signer signer = signer();
    CatalogService catalog =
        new CatalogService(
            group.group(),
            FileDirectory.at(kept),
            new RecordSigner() {
              @Override
              public Signed sign(byte[] content) {
                return signer.sign(content);
              }

              @Override
              public void verifyCatalog(Reply.CatalogRecords records) {}
            },
            Time.system(),
            new SimpleMeterRegistry());
    catalog.start();
    CatalogMark mark = catalog.catalogMark().orElseThrow();
    catalog.stop();
    return mark;
  }

  /** Rule J1: if this is a rehearsal, the original may still be running. */
  @Test
  void aGroupRebuiltFromCopiesGetsANewHistory() throws Exception {
    lost().beginAgain(NOON);
    CatalogMark original = started();
    assertThat(started().history()).isEqualTo(original.history());
    lost().beginAgain(NOON);
    CatalogMark rehearsal = started();
    assertThat(rehearsal.history()).isNotEqualTo(original.history());
    assertThat(rehearsal.continues(original)).isTrue();
  }

  /** See rule J5. The catalog would reuse epochs. */
  @Test
  void aCatalogOlderThanItsCopiesIsNotStarted() throws Exception {
    history = started().history();
    copy("a0", 0, NOON);
    assertThat(lost().look()).isEmpty();
    copy("p0", 1, NOON.plusSeconds(1));
    assertThat(lost().look().orElseThrow().why().message()).contains("older than the copies");
    assertThat(lost().replace()).contains(NOON.plusSeconds(1));
    assertThat(lost().look()).isEmpty();
  }

  private LostCatalog lost() {
    return new LostCatalog(layout, group);
  }

  @Test
  void theCatalogOfANewGroupStarts() throws Exception {
    assertThat(lost().look()).isEmpty();
    assertThatThrownBy(() -> lost().replace()).isInstanceOf(RefusedException.class);
  }

  @Test
  void anEmptyDirectoryIsRefusedIfAnotherServerHasACopy() throws Exception {
    copy("a0", 7, NOON);
    assertThat(lost().look().orElseThrow().why().found()).contains("a0/catalog-copy");
    Files.writeString(kept.resolve("log-0000000001"), "");
    assertThat(lost().look()).isPresent();
  }

  @Test
  void damagedFilesAreNamedKeptAndReplacedByTheNewestCopy() throws Exception {
    Files.writeString(kept.resolve("snapshot-0000000004"), "damaged");
    assertThat(lost().look().orElseThrow().why().found()).contains("snapshot-0000000004");
    copy("a0", 7, NOON);
    copy("s0", 9, NOON.plusSeconds(1));
    copy("p0", 8, NOON.plusSeconds(2));
    assertThat(lost().replace()).contains(NOON.plusSeconds(1));
    assertThat(lost().look()).isEmpty();
    assertThat(kept.resolveSibling("catalog-lost-0").resolve("snapshot-0000000004")).exists();
  }

  @Test
  void nothingIsReplacedWithoutAReadableCopy() throws Exception {
    Files.writeString(layout.operator().resolve("catalog-copy"), "damaged");
    assertThatThrownBy(() -> lost().replace()).hasMessageContaining("no copy of the catalog");
    assertThat(kept).exists();
  }

  /** Rule N11: the catalog's user makes a link while root replaces the files. */
  @Test
  void theCopyIsNeverWrittenThroughALink(@TempDir Path ofRoot) throws Exception {
    copy("p0", 7, NOON);
    Files.delete(kept);
    AtomicBoolean attacks = new AtomicBoolean(true);
    CompletableFuture<Void> intruder =
        CompletableFuture.runAsync(() -> {
          while (attacks.get()) {
            try {
              Files.createSymbolicLink(kept, ofRoot);
            } catch (IOException e) {
              // The path exists; the attacker retries until it is moved away.
            }
          }
        });
    try {
      for (int i = 0; i < 50; i++) {
        try {
          Files.deleteIfExists(kept.resolve(CatalogCopy.FILE));
          lost().replace();
        } catch (IOException e) {
          // The attacker can make the replacement fail.
        }
        assertThat(ofRoot).isEmptyDirectory();
      }
    } finally {
      attacks.set(false);
      intruder.join();
    }
  }
}

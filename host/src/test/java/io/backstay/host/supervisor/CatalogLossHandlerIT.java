package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogService;
import io.backstay.catalog.RecordSigner;
import io.backstay.device.FileDirectory;
import io.backstay.fake.RecordFixtures;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.SignedContent;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.CatalogDigest;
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
class CatalogLossHandlerIT {
  private static final Instant NOON = Instant.parse("2026-12-22T12:00:00Z");

  @TempDir private Path directory;
  private GroupLayout layout;
  private GroupConfigFile group;
  private Path catalogDirectory;
  private GroupHistory history = GroupHistory.initial(new Random(1));

  @BeforeEach
  void make() throws Exception {
    layout = new GroupLayout(directory);
    try (GroupSetup setup = new GroupSetup(layout, Env.system())) {
      group = setup.createOrUpdateFiles(GroupStartOptions.DEFAULT);
    }
    catalogDirectory = Files.createDirectories(layout.serverDirectory("c0").resolve("catalog"));
  }

  private void copy(String server, long revision, Instant at) throws IOException {
    Reply.CatalogRecords records =
        RecordFixtures.catalogRecords(
            new CatalogVersion(history, revision), group.group(), List.of(), List.of(), List.of());
    new CatalogCopy(at, records.withProof(signer().sign(Cbor.write(CatalogDigest.of(records)))))
        .store(FileDirectory.openOrCreate(layout.serverDirectory(server)));
  }

  private Signer signer() throws IOException {
    return Signer.load(
        layout.certificatesDirectory().resolve("c0-signing.key"),
        layout.certificatesDirectory().resolve("c0-signing.crt"));
  }

  /** See rule J5. A server that returns from a rehearsal has the highest revision. */
  @Test
  void theNewestCopyIsChosenFromTheHistoryThatMostServersKnow() throws Exception {
    Files.writeString(catalogDirectory.resolve("snapshot-0000000004"), "damaged");
    GroupHistory original = history;
    copy("a0", 7, NOON);
    copy("p0", 9, NOON.plusSeconds(1));
    history = original.fork(7, new Random(2));
    copy("s0", 1L << 40, NOON.plusSeconds(2));
    assertThat(lost().replaceLostFiles()).contains(NOON.plusSeconds(1));
  }

  private CatalogVersion started() throws Exception {
    Signer signer = signer();
    CatalogService catalog =
        new CatalogService(
            group.group(),
            FileDirectory.openOrCreate(catalogDirectory),
            new RecordSigner() {
              @Override
              public SignedContent sign(byte[] content) {
                return signer.sign(content);
              }

              @Override
              public void verifyCatalog(Reply.CatalogRecords records) {}
            },
            Env.system(),
            new SimpleMeterRegistry());
    catalog.start();
    CatalogVersion mark = catalog.catalogVersion().orElseThrow();
    catalog.stop();
    return mark;
  }

  /** Rule J1: if this is a rehearsal, the original may still be running. */
  @Test
  void aGroupRebuiltFromCopiesGetsANewHistory() throws Exception {
    lost().forkHistory(NOON);
    CatalogVersion original = started();
    assertThat(started().history()).isEqualTo(original.history());
    lost().forkHistory(NOON);
    CatalogVersion rehearsal = started();
    assertThat(rehearsal.history()).isNotEqualTo(original.history());
    assertThat(rehearsal.includes(original)).isTrue();
  }

  /** See rule J5. The catalog would reuse epochs. */
  @Test
  void aCatalogOlderThanItsCopiesIsNotStarted() throws Exception {
    history = started().history();
    copy("a0", 0, NOON);
    assertThat(lost().detectLossIfStopped()).isEmpty();
    copy("p0", 1, NOON.plusSeconds(1));
    assertThat(lost().detectLossIfStopped().orElseThrow().reason().message())
        .contains("older than the copies");
    assertThat(lost().replaceLostFiles()).contains(NOON.plusSeconds(1));
    assertThat(lost().detectLossIfStopped()).isEmpty();
  }

  private CatalogLossHandler lost() {
    return new CatalogLossHandler(layout, group);
  }

  @Test
  void theCatalogOfANewGroupStarts() throws Exception {
    assertThat(lost().detectLossIfStopped()).isEmpty();
    assertThatThrownBy(() -> lost().replaceLostFiles()).isInstanceOf(BackstayException.class);
  }

  @Test
  void anEmptyDirectoryIsRefusedIfAnotherServerHasACopy() throws Exception {
    copy("a0", 7, NOON);
    assertThat(lost().detectLossIfStopped().orElseThrow().reason().found())
        .contains("a0/catalog-copy");
    Files.writeString(catalogDirectory.resolve("log-0000000001"), "");
    assertThat(lost().detectLossIfStopped()).isPresent();
  }

  @Test
  void damagedFilesAreNamedKeptAndReplacedByTheNewestCopy() throws Exception {
    Files.writeString(catalogDirectory.resolve("snapshot-0000000004"), "damaged");
    assertThat(lost().detectLossIfStopped().orElseThrow().reason().found())
        .contains("snapshot-0000000004");
    copy("a0", 7, NOON);
    copy("s0", 9, NOON.plusSeconds(1));
    copy("p0", 8, NOON.plusSeconds(2));
    assertThat(lost().replaceLostFiles()).contains(NOON.plusSeconds(1));
    assertThat(lost().detectLossIfStopped()).isEmpty();
    assertThat(catalogDirectory.resolveSibling("catalog-lost-0").resolve("snapshot-0000000004"))
        .exists();
  }

  @Test
  void nothingIsReplacedWithoutAReadableCopy() throws Exception {
    Files.writeString(layout.operatorDirectory().resolve("catalog-copy"), "damaged");
    assertThatThrownBy(() -> lost().replaceLostFiles())
        .hasMessageContaining("no copy of the catalog");
    assertThat(catalogDirectory).exists();
  }

  /** Rule N11: the catalog's user makes a link while root replaces the files. */
  @Test
  void theCopyIsNeverWrittenThroughALink(@TempDir Path ofRoot) throws Exception {
    copy("p0", 7, NOON);
    Files.delete(catalogDirectory);
    AtomicBoolean attacks = new AtomicBoolean(true);
    CompletableFuture<Void> intruder =
        CompletableFuture.runAsync(() -> {
          while (attacks.get()) {
            try {
              Files.createSymbolicLink(catalogDirectory, ofRoot);
            } catch (IOException e) {
              // The path exists; the attacker retries until it is moved away.
            }
          }
        });
    try {
      for (int i = 0; i < 50; i++) {
        try {
          Files.deleteIfExists(catalogDirectory.resolve(CatalogCopy.FILE));
          lost().replaceLostFiles();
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

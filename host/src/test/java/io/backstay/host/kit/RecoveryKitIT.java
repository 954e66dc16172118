package io.backstay.host.kit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The keys of a group are restored from one encrypted file (rule P15). */
class RecoveryKitIT {
  private static final Instant NOON = Instant.parse("2026-12-22T12:00:00Z");
  private static final char[] PASSPHRASE = "correct horse battery".toCharArray();

  @TempDir private Path group;
  @TempDir private Path empty;

  @BeforeEach
  void make() throws IOException {
    write("group.json", "{\"group\":\"g1\"}");
    write("configs/a0.json", "{}");
    write("operator/x", "x");
    write("operator/catalog-copy", "1");
  }

  private void write(String name, String content) throws IOException {
    Files.createDirectories(group.resolve(name).getParent());
    Files.writeString(group.resolve(name), content);
  }

  private byte[] kit(KitKey key) throws IOException {
    return RecoveryKit.fromGroupDirectory(group, NOON).encrypt(key, new Random(1));
  }

  private static RecoveryKit read(byte[] file, String passphrase) throws Exception {
    return RecoveryKit.decrypt(file, RecoveryKit.deriveKey(file, passphrase.toCharArray()));
  }

  @Test
  void onlyMissingOrDamagedFilesAreRestored() throws Exception {
    byte[] file = kit(KitKey.of(PASSPHRASE, new Random(1)));
    assertThat(new String(file, StandardCharsets.ISO_8859_1)).doesNotContain("a0.json");
    Files.writeString(empty.resolve("group.json"), "{\"group\":\"g1\",\"newer\":true}");
    Files.createDirectories(empty.resolve("configs"));
    Files.writeString(empty.resolve("configs/a0.json"), "{\"half");
    RecoveryKit read = read(file, new String(PASSPHRASE));
    assertThat(read.createdAt()).isEqualTo(NOON);
    assertThat(read.groupId()).isEqualTo("g1");
    assertThat(read.restore(empty))
        .containsExactly("configs/a0.json", "operator/catalog-copy", "operator/x");
    assertThat(empty.resolve("configs/a0.json")).hasContent("{}");
    assertThat(empty.resolve("configs/a0.json.damaged")).hasContent("{\"half");
    assertThat(empty.resolve("group.json")).content().contains("newer");
    assertThat(read.restore(empty)).isEmpty();
    assertThat(RecoveryKit.fromGroupDirectory(empty, NOON).files())
        .doesNotContainKey("configs/a0.json.damaged");
  }

  @Test
  void aKitIsUselessWithoutThePassphrase() throws Exception {
    byte[] file = kit(KitKey.of(PASSPHRASE, new Random(1)));
    assertThatThrownBy(() -> read(file, "another passphrase"))
        .hasMessageContaining("wrong passphrase");
    file[40] ^= 1;
    assertThatThrownBy(() -> read(file, new String(PASSPHRASE))).hasMessageContaining("damaged");
    assertThatThrownBy(() -> read("hello".getBytes(StandardCharsets.UTF_8), "x"))
        .hasMessageContaining("not a recovery kit");
    byte[] own = kit(KitKey.generateRandom(new Random(1)));
    assertThatThrownBy(() -> read(own, "any passphrase")).hasMessageContaining("has no passphrase");
  }

  @Test
  void aKeyIsReadAsItWasWrittenOrNotAtAll() throws Exception {
    KitKey key = KitKey.of(PASSPHRASE, new Random(1));
    key.write(group);
    byte[] file = kit(KitKey.read(group).orElseThrow());
    assertThat(read(file, new String(PASSPHRASE)).files()).hasSize(4);
    Path stored = group.resolve("recovery-kit.key");
    byte[] content = Files.readAllBytes(stored);
    for (int at = 0; at < content.length; at++) {
      content[at] ^= 1;
      Files.write(stored, content);
      assertThat(KitKey.read(group)).as("byte %d", at).isEmpty();
      content[at] ^= 1;
    }
    for (int length : List.of(0, 8, 55, 59)) {
      Files.write(stored, java.util.Arrays.copyOf(content, length));
      assertThat(KitKey.read(group)).isEmpty();
    }
  }

  @Test
  void onlyTheCopyOfTheCatalogMayDiffer() throws Exception {
    RecoveryKit before = RecoveryKit.fromGroupDirectory(group, NOON);
    write("operator/catalog-copy", "2");
    assertThat(RecoveryKit.fromGroupDirectory(group, NOON).hasSameFiles(before)).isTrue();
    write("operator/x", "y");
    assertThat(RecoveryKit.fromGroupDirectory(group, NOON).hasSameFiles(before)).isFalse();
  }
}

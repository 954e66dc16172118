package io.backstay.cli.kit;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.command.CliContext;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.KitCopyStore;
import io.backstay.host.kit.ArchiveKeyStore;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.pki.ArchiveKey;
import io.backstay.pki.KitTrailer;
import io.backstay.platform.Env;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule U4: anyone who can read a kit can try to guess its passphrase offline. */
class KitCommandsTest {
  private static final String PASSPHRASE = "walnut orbit candle fjord";

  @TempDir private Path directory;
  private GroupLayout layout;

  @BeforeEach
  void createGroup() throws Exception {
    layout = new GroupLayout(directory.resolve("group"));
    try (GroupSetup setup = new GroupSetup(layout, Env.system())) {
      setup.createOrUpdateFiles(GroupStartOptions.DEFAULT);
    }
  }

  private boolean succeeds(String passphrase, String... command) throws IOException {
    Path file = Files.writeString(directory.resolve("phrase"), passphrase);
    Map<String, String> environment = Map.of("BACKSTAY_DIR", layout.directory().toString());
    CliContext cliContext =
        new CliContext(
            InputStream.nullInputStream(), System.out, System.err, environment, Env.system());
    List<String> line = new ArrayList<>(List.of(command));
    line.addAll(List.of("--passphrase-file", file.toString()));
    return KitCommands.createCommandLine(cliContext).execute(line.toArray(String[]::new)) == 0;
  }

  private KitKey key() throws IOException {
    return KitKey.read(layout.directory()).orElseThrow();
  }

  @Test
  void onlyItsOwnerCanReadAKit() throws Exception {
    Path kit = directory.resolve("kit");

    assertThat(succeeds(PASSPHRASE, "write", kit.toString())).isTrue();

    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(kit)))
        .isEqualTo("rw-------");
    assertThat(RecoveryKit.decrypt(Files.readAllBytes(kit), key()).files())
        .containsKey("ca/ca.key");
  }

  /** Rule Z10. */
  @Test
  void laterKitsKeepEveryArchiveKey() throws Exception {
    ArchiveKeyStore keys = new ArchiveKeyStore(layout.directory());
    keys.create("a7", new Random(1));
    Path file = keys.find("a7").orElseThrow();
    ArchiveKey original = ArchiveKeyStore.readIfNamed(Optional.of(file)).orElseThrow();
    Path copy = Files.createDirectories(layout.serverDirectory("a0")).resolve("recovery.kit");
    new KitCopyStore(layout, Env.system()).updateIfDue();
    assertThat(KitTrailer.keyIds(Files.readAllBytes(copy))).as("without a passphrase").isEmpty();

    Files.delete(file);
    assertThat(succeeds(PASSPHRASE, "passphrase")).isTrue();
    Files.writeString(file, "damaged");
    new KitCopyStore(layout, Env.system()).updateIfDue();
    assertThat(file).hasBinaryContent(original.encode());

    Files.write(file, ArchiveKey.generate(new Random(2)).encode());
    new KitCopyStore(layout, Env.system()).updateIfDue();
    byte[] kit = Files.readAllBytes(copy);
    assertThat(KitTrailer.keyIds(kit)).containsExactly(original.id());
    assertThat(RecoveryKit.decrypt(kit, key()).files().get("keys/a7.secret"))
        .isEqualTo(original.encode());
  }

  @Test
  void onlyItsOwnCommandChangesThePassphrase() throws Exception {
    String typo = PASSPHRASE + "s";
    KitKey.of(PASSPHRASE.toCharArray(), Env.system().random()).write(layout.directory());

    assertThat(succeeds(typo, "write", directory.resolve("kit").toString())).isFalse();
    assertThat(directory.resolve("kit")).doesNotExist();

    assertThat(succeeds(typo, "passphrase")).isTrue();
    assertThat(key().matchesPassphrase(typo.toCharArray())).isTrue();
  }
}

package io.backstay.administration;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.command.Shell;
import io.backstay.group.GroupOptions;
import io.backstay.group.Layout;
import io.backstay.group.Setup;
import io.backstay.kit.KitKey;
import io.backstay.kit.RecoveryKit;
import io.backstay.seam.Time;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule U4: who can read a kit can guess its passphrase at leisure. */
class KitCommandsTest {
  @Test
  void onlyItsOwnerCanReadAKit(@TempDir Path directory) throws Exception {
    Layout layout = new Layout(directory.resolve("group"));
    try (Setup setup = new Setup(layout, Time.system())) {
      setup.make(GroupOptions.DEFAULT);
    }
    Path phrase = Files.writeString(directory.resolve("phrase"), "walnut orbit candle fjord");
    Path kit = directory.resolve("kit");
    Map<String, String> environment = Map.of("BACKSTAY_DIR", layout.directory().toString());
    Shell shell =
        new Shell(
            InputStream.nullInputStream(), System.out, System.err, environment, Time.system());

    int exit =
        KitCommands.of(shell)
            .execute("write", kit.toString(), "--passphrase-file", phrase.toString());

    assertThat(exit).isZero();
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(kit)))
        .isEqualTo("rw-------");
    KitKey key = KitKey.read(layout.directory()).orElseThrow();
    assertThat(RecoveryKit.decrypted(Files.readAllBytes(kit), key).files())
        .containsKey("ca/ca.key");
  }
}

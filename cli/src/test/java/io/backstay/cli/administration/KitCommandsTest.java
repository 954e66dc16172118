package io.backstay.cli.administration;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.command.Shell;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.seam.Time;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule U4: anyone who can read a kit can try to guess its passphrase offline. */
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

package io.backstay.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.host.connection.LostServerDirectories;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.host.join.InvitationCode;
import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Data in an older format is refused, and never treated as damaged or lost. */
class OlderFormatsIT {
  private static final String REFUSED = "was written by another release";

  @TempDir Path directory;

  @Test
  void anOlderGroupIsNotStartedOrRepaired() throws Exception {
    Path file = Files.writeString(directory.resolve("group.json"), "{\"format\": 1}");
    try (LocalGroup group = LocalGroup.of(directory)) {
      assertThatThrownBy(() -> group.up(GroupStartOptions.DEFAULT, List.of(), _ -> {}))
          .isInstanceOf(BackstayException.class)
          .hasMessageContaining(REFUSED);
    }
    assertThat(directory.toFile().list()).containsExactly("group.json");
    assertThat(file).hasContent("{\"format\": 1}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a0", "c0"})
  void anOlderDiskIsNotAdoptedOrReplaced(String server) throws Exception {
    GroupLayout layout = new GroupLayout(directory);
    GroupConfigFile file;
    try (GroupSetup setup = new GroupSetup(layout, Env.system())) {
      file = setup.createOrUpdateFiles(GroupStartOptions.DEFAULT);
    }
    Path disk = Files.createDirectories(layout.serverDirectory(server));
    String identity =
        "{\"name\":\"%s\",\"uuid\":\"f8703cb9\",\"path\":\"/old\",\"mounted\":false}"
            .formatted(server);
    Files.writeString(disk.resolve("identity"), identity);

    assertThatThrownBy(new LostDirectoryCheck(layout, server)::verifyOrAssignIdentity)
        .hasMessageContaining(REFUSED);
    assertThat(LostServerDirectories.find(layout, file).names()).isEmpty();
    try (LocalGroup group = LocalGroup.of(directory)) {
      assertThatThrownBy(() -> group.up(GroupStartOptions.DEFAULT, List.of(server), _ -> {}))
          .hasMessageContaining(REFUSED);
    }
    assertThat(disk.toFile().list()).containsExactly("identity");
    assertThat(disk.resolve("identity")).hasContent(identity);
  }

  @Test
  void anOlderInvitationIsRefusedButStillRecognizedAsASecret() {
    assertThatThrownBy(() -> InvitationCode.parse("bk1.eyJob3N0Ijoi"))
        .hasMessageContaining(REFUSED);
    assertThat(InvitationCode.looksLikeInvitation("bk1.eyJob3N0Ijoi")).isTrue();
  }
}

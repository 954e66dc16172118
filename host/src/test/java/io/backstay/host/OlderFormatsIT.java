package io.backstay.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.host.connection.LostServers;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.ServerDirectory;
import io.backstay.host.group.Setup;
import io.backstay.host.join.InvitationLine;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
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
    try (LocalGroup group = LocalGroup.at(directory)) {
      assertThatThrownBy(() -> group.up(GroupOptions.DEFAULT, List.of(), _ -> {}))
          .isInstanceOf(RefusedException.class)
          .hasMessageContaining(REFUSED);
    }
    assertThat(directory.toFile().list()).containsExactly("group.json");
    assertThat(file).hasContent("{\"format\": 1}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a0", "c0"})
  void anOlderDiskIsNotAdoptedOrReplaced(String server) throws Exception {
    Layout layout = new Layout(directory);
    GroupFile file;
    try (Setup setup = new Setup(layout, Time.system())) {
      file = setup.make(GroupOptions.DEFAULT);
    }
    Path disk = Files.createDirectories(layout.serverDirectory(server));
    String identity =
        "{\"name\":\"%s\",\"uuid\":\"f8703cb9\",\"path\":\"/old\",\"mounted\":false}"
            .formatted(server);
    Files.writeString(disk.resolve("identity"), identity);

    assertThatThrownBy(new ServerDirectory(layout, server)::claim).hasMessageContaining(REFUSED);
    assertThat(LostServers.find(layout, file).names()).isEmpty();
    try (LocalGroup group = LocalGroup.at(directory)) {
      assertThatThrownBy(() -> group.up(GroupOptions.DEFAULT, List.of(server), _ -> {}))
          .hasMessageContaining(REFUSED);
    }
    assertThat(disk.toFile().list()).containsExactly("identity");
    assertThat(disk.resolve("identity")).hasContent(identity);
  }

  @Test
  void anOlderInvitationIsRefusedButStillRecognizedAsASecret() {
    assertThatThrownBy(() -> InvitationLine.parse("bk1.eyJob3N0Ijoi"))
        .hasMessageContaining(REFUSED);
    assertThat(InvitationLine.isOne("bk1.eyJob3N0Ijoi")).isTrue();
  }
}

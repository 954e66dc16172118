package io.backstay.cli.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The names of volumes that are added with one command (rule G9). */
class NewVolumeArgumentTest {
  private static List<NewVolumeArgument> at(String... devices) {
    return NewVolumeArgument.parseAll(List.of(), Optional.empty(), List.of(devices));
  }

  @Test
  void aVolumeIsNamedAfterItsDeviceUnlessANameIsGiven() {
    assertThat(at("/dev/vg0/db", "n1:/srv/a=b/web.img", "mail=n1:/dev/sdc"))
        .containsExactly(
            new NewVolumeArgument("db", Optional.of("/dev/vg0/db")),
            new NewVolumeArgument("web", Optional.of("n1:/srv/a=b/web.img")),
            new NewVolumeArgument("mail", Optional.of("n1:/dev/sdc")));
  }

  @Test
  void oneBadNameRefusesTheWholeCommand() {
    assertThatThrownBy(() -> at("/a/db.img", "/b/db.raw")).hasMessageContaining("named 'db'");
    assertThatThrownBy(() -> at("/a/db.img", "/b/my disk"))
        .hasMessageContaining("use NAME=/b/my disk");
    assertThatThrownBy(
            () -> NewVolumeArgument.parseAll(List.of("a", "b"), Optional.of("/dev/sdb"), List.of()))
        .hasMessageContaining("--devices NAME=PATH");
  }
}

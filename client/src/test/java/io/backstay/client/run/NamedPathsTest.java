package io.backstay.client.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.twin.Brief;
import io.backstay.wire.CatalogView;
import io.backstay.workflow.RecoverRaft;
import io.backstay.workflow.Replicate;
import io.backstay.workflow.Restore;
import io.backstay.workflow.RunInput;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** An approval names the host on which a run will use the path (rule U2). */
class NamedPathsTest {
  private static final CatalogView GROUP =
      Brief.catalogView(
          new CatalogMark(new History("0000000a", List.of()), 1),
          "g",
          Instant.EPOCH,
          List.of(
              new ServerRecord("s0", Role.STORAGE, "n0", "x:1", ""),
              new ServerRecord("a1", Role.ARCHIVE, "n1", "x:2", "")),
          Map.of(),
          Map.of(),
          List.of());

  private static List<String> places(RunInput<?> input) {
    return NamedPaths.in(input).places(input.volume(), GROUP);
  }

  private static Restore.Input restore(String to, boolean overwrite) {
    return new Restore.Input("vol0", null, null, null, null, to, overwrite, null, null);
  }

  @Test
  void theTargetOfARestoreIsOnItsHost() {
    assertThat(places(restore("n1:/srv/x", false))).containsExactly("n1:/srv/x");
    assertThat(places(restore("/srv/x", true))).as("that needs a grant").isEmpty();
  }

  @Test
  void aSeedIsOnTheReplicasHost() {
    var input = new Replicate.Input("vol0", "a1", null, null, null, "/mnt/disk.img", null);
    assertThat(places(input)).containsExactly("n1:/mnt/disk.img");
    assertThat(places(new Replicate.Input("vol0", "a1", null, null, null))).isEmpty();
  }

  @Test
  void eachNodeOfAClusterHasItsOwnHost() {
    var input = new RecoverRaft.Input("lxd", List.of("10.0.0.1:8443=n0:/lxd", "n1:/lxd"));
    assertThat(places(input)).containsExactly("n0:/lxd", "n1:/lxd");
  }
}

package io.backstay.client.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** An approval names the host on which a run will use the path (rule U2). */
class RunInputPathsTest {
  private static final CatalogView GROUP =
      RecordFixtures.catalogView(
          new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
          "g",
          Instant.EPOCH,
          List.of(
              new ServerRecord("s0", Role.STORAGE, "n0", "x:1", ""),
              new ServerRecord("a1", Role.ARCHIVE, "n1", "x:2", "")),
          Map.of(),
          Map.of(),
          List.of());

  private static List<String> places(RunInput<?> input) {
    return RunInputPaths.from(input).qualifiedPaths(input.volume(), GROUP);
  }

  private static RestoreWorkflow.Input restore(String to, boolean overwrite) {
    return new RestoreWorkflow.Input(
        "vol0", null, null, null, null, to, overwrite, null, null, null);
  }

  @Test
  void theTargetOfARestoreIsOnItsHost() {
    assertThat(places(restore("n1:/srv/x", false))).containsExactly("n1:/srv/x");
    assertThat(places(restore("/srv/x", true))).as("that needs a grant").isEmpty();
  }

  @Test
  void aSeedIsOnTheReplicasHost() {
    var input = new ReplicateWorkflow.Input("vol0", "a1", null, null, null, "/mnt/disk.img", null);
    assertThat(places(input)).containsExactly("n1:/mnt/disk.img");
    assertThat(places(new ReplicateWorkflow.Input("vol0", "a1", null, null, null))).isEmpty();
  }

  @Test
  void eachNodeOfAClusterHasItsOwnHost() {
    var input = new RecoverDqliteWorkflow.Input("lxd", List.of("10.0.0.1:8443=n0:/lxd", "n1:/lxd"));
    assertThat(places(input)).containsExactly("n0:/lxd", "n1:/lxd");
  }
}

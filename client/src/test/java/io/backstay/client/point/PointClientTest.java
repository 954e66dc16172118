package io.backstay.client.point;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.model.Point;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.PointSelector;
import java.io.IOException;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What the console asks about a volume at two archives (rule W8). */
class PointClientTest {
  private final MemoryServers servers = new MemoryServers(new FastForwardEnv());
  private final PointClient client = new PointClient(new FakeArchives(), Env.system());

  /** Each archive's outline is its own name. */
  private final class FakeArchives implements ServerRpc {
    @Override
    public Reply call(String server, Command command) throws IOException {
      if (!(command instanceof Command.OutlinePointCoverage)) return servers.call(server, command);
      servers.call(server, new Command.ListVolumes());
      return new Reply.PointCoverageOutlines(Map.of("log0", server, "cleared", server));
    }

    @Override
    public CatalogView fetchCatalog() {
      return servers.fetchCatalog();
    }
  }

  @BeforeEach
  void protect() {
    servers.addArchive("a1");
    servers.protectLogged("log0", 10);
    servers.protect(servers.fetchCatalog().volumes().get("log0").withAddedArchive("a1"));
  }

  @Test
  void aMomentGivesThePointOfARestoreAndItsNeighbours() throws Exception {
    Instant moment = servers.points("log0").get(4).time().plusSeconds(20);

    PointWithNeighbours found =
        client.resolveWithNeighbours("log0", new PointSelector(null, moment, null, null), null);

    assertThat(found.point().gid()).isEqualTo(4);
    assertThat(found.gapSeconds()).isEqualTo(20);
    assertThat(found.previous().map(Point::gid)).contains(3L);
    assertThat(found.next().map(Point::gid)).contains(5L);
  }

  @Test
  void pagesEndAtTheOldestAndTheNewestPoint() throws Exception {
    PointBrowser points = client.browse("log0", null);

    assertThat(points.listBefore(0, 2)).isEmpty();
    assertThat(points.listAfter(-1, 2)).extracting(Point::gid).containsExactly(0L, 1L);
    assertThat(points.listAfter(8, 2)).extracting(Point::gid).containsExactly(9L);
    assertThat(points.listAfter(Long.MAX_VALUE, 2)).isEmpty();
  }

  @Test
  void anotherArchiveAnswersOnlyIfThePrimaryIsUnreachableAndNoneIsNamed() throws Exception {
    assertThat(client.browseReachableArchive("log0", null).archive()).isEqualTo("a0");
    assertThat(client.recentCoverage().volumes()).isEqualTo(Map.of("log0", "a0"));

    servers.stop("a0");

    assertThat(client.browseReachableArchive("log0", null).archive()).isEqualTo("a1");
    assertThat(client.recentCoverage().volumes()).isEqualTo(Map.of("log0", "a1"));
    assertThatThrownBy(() -> client.browseReachableArchive("log0", "a0").newestWithCount(1))
        .isInstanceOf(UnreachableException.class);
  }
}

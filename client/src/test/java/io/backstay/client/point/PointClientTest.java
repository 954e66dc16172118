package io.backstay.client.point;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.activity.MemoryServers;
import io.backstay.activity.QuickTime;
import io.backstay.model.Point;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.WhichPoint;
import java.io.IOException;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What the console asks about a volume at two archives (rule W8). */
class PointClientTest {
  private final MemoryServers servers = new MemoryServers(new QuickTime());
  private final PointClient client = new PointClient(new Outlining(), Time.system());

  /** Each archive's outline is its own name. */
  private final class Outlining implements Servers {
    @Override
    public Reply call(String server, Command command) throws IOException {
      if (!(command instanceof Command.OutlinePoints)) return servers.call(server, command);
      servers.call(server, new Command.ListVolumes());
      return new Reply.Outlines(Map.of("log0", server, "cleared", server));
    }

    @Override
    public CatalogView catalog() {
      return servers.catalog();
    }
  }

  @BeforeEach
  void protect() {
    servers.addArchive("a1");
    servers.protectLogged("log0", 10);
    servers.protect(servers.catalog().volumes().get("log0").withArchive("a1"));
  }

  @Test
  void aMomentGivesThePointOfARestoreAndItsNeighbours() throws Exception {
    Instant moment = servers.points("log0").get(4).time().plusSeconds(20);

    PointInContext found =
        client.findInContext("log0", new WhichPoint(null, moment, null, null), null);

    assertThat(found.point().gid()).isEqualTo(4);
    assertThat(found.gapSeconds()).isEqualTo(20);
    assertThat(found.previous().map(Point::gid)).contains(3L);
    assertThat(found.next().map(Point::gid)).contains(5L);
  }

  @Test
  void pagesEndAtTheOldestAndTheNewestPoint() throws Exception {
    ArchivePoints points = client.of("log0", null);

    assertThat(points.before(0, 2)).isEmpty();
    assertThat(points.after(-1, 2)).extracting(Point::gid).containsExactly(0L, 1L);
    assertThat(points.after(8, 2)).extracting(Point::gid).containsExactly(9L);
    assertThat(points.after(Long.MAX_VALUE, 2)).isEmpty();
  }

  @Test
  void anotherArchiveAnswersOnlyIfThePrimaryIsUnreachableAndNoneIsNamed() throws Exception {
    assertThat(client.reachable("log0", null).archive()).isEqualTo("a0");
    assertThat(client.recentHistory().volumes()).isEqualTo(Map.of("log0", "a0"));

    servers.stop("a0");

    assertThat(client.reachable("log0", null).archive()).isEqualTo("a1");
    assertThat(client.recentHistory().volumes()).isEqualTo(Map.of("log0", "a1"));
    assertThatThrownBy(() -> client.reachable("log0", "a0").glance(1))
        .isInstanceOf(UnreachableException.class);
  }
}

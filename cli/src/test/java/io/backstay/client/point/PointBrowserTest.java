package io.backstay.client.point;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.cli.point.PointCommands;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.fake.SchemaValidator;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command.ListPoints;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A volume with more points than fit into one answer. */
class PointBrowserTest {
  private final MemoryServers servers = new MemoryServers(new FastForwardEnv());

  @BeforeEach
  void protect() {
    servers.protectLogged("log0", 10);
  }

  private PointBrowser points(String archive) throws Exception {
    VolumeRecord record = servers.fetchCatalog().volumes().get("log0");
    return PointBrowser.forVolume(servers, record, archive);
  }

  @Test
  void allPagesAreRead() throws Exception {
    List<Point> all = points(null).listNewest(Integer.MAX_VALUE, ListPoints.PointKindFilter.ANY);
    assertThat(all).extracting(Point::gid).containsExactly(0L, 1L, 2L, 3L, 4L, 5L, 6L, 7L, 8L, 9L);
    assertThat(servers.journal()).hasSizeGreaterThan(1).containsOnly("a0 ListPoints");
    assertThat(SchemaValidator.of("point-list").violations(Cbor.jsonMapper().valueToTree(all)))
        .isEmpty();
  }

  @Test
  void thePagesOfAListArePrintedAsOne() throws Exception {
    List<Point> all = points(null).listNewest(Integer.MAX_VALUE, ListPoints.PointKindFilter.ANY);
    for (OutputFormat format : OutputFormat.values()) {
      ByteArrayOutputStream whole = new ByteArrayOutputStream();
      output(whole, format).printList(all, () -> PointCommands.formatPointTable(all));
      ByteArrayOutputStream paged = new ByteArrayOutputStream();
      Output.PagePrinter<Point> pages =
          output(paged, format).new PagePrinter<>(PointCommands::formatPointTable);
      points(null).forEachPage(ListPoints.PointKindFilter.ANY, pages::printPage);
      pages.finish("");
      assertThat(paged.toString(UTF_8)).isEqualTo(whole.toString(UTF_8));
    }
  }

  private static Output output(ByteArrayOutputStream to, OutputFormat format) {
    return new Output(new PrintStream(to, true, UTF_8), System.err, format);
  }

  @Test
  void onlyTheRequestedNewestPointsAreFetched() throws Exception {
    assertThat(points(null).listNewest(2, ListPoints.PointKindFilter.ANY))
        .extracting(Point::gid)
        .containsExactly(8L, 9L);
    assertThat(servers.journal()).hasSize(1);
  }

  @Test
  void aGlanceNeedsOneRequestAndReportsTheTotal() throws Exception {
    PointBrowser.NewestPoints glance = points(null).newestWithCount(2);
    assertThat(glance.points()).extracting(Point::gid).containsExactly(8L, 9L);
    assertThat(glance.count()).contains(10);
    assertThat(servers.journal()).hasSize(1);
  }

  @Test
  void aListLongerThanOneAnswerIsReadPageByPage() throws Exception {
    assertThat(points(null).listNewest(5000, ListPoints.PointKindFilter.ANY)).hasSize(10);
  }

  @Test
  void theTableMarksExplicitPoints() throws Exception {
    List<String> lines =
        PointCommands.formatPointTable(
                points(null).listNewest(Integer.MAX_VALUE, ListPoints.PointKindFilter.ANY))
            .lines()
            .toList();
    assertThat(lines.get(0)).matches("GID +TIME +LABEL +KEPT +SIZE +STORED");
    assertThat(lines.get(1)).matches("0 +\\S+ \\S+ [+-]\\d\\d:\\d\\d +- +no .*");
    assertThat(lines.get(2)).matches("1 +\\S+ \\S+ [+-]\\d\\d:\\d\\d +- +yes .*");
  }

  @Test
  void onlyAnArchiveOfTheVolumeIsAsked() {
    assertThatThrownBy(() -> points("a7"))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(ErrorCode.UNKNOWN_SERVER));
  }
}

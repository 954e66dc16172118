package io.backstay.cli.point;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.cli.command.LogInfoFixture;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.point.InPlaceRestorePreview;
import io.backstay.client.point.PointClient;
import io.backstay.client.point.RemovalPreview;
import io.backstay.client.point.RestorePreview;
import io.backstay.fake.SchemaValidator;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.PointRemovalPreview;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the dry runs of merge, apply and restore. */
class DryRunOutputTest {
  private static final Instant T0 = Instant.parse("2026-11-21T08:00:00Z");
  private final MemoryServers servers = new MemoryServers(new FastForwardEnv());
  private final List<String> asked = new ArrayList<>();

  @BeforeEach
  void protect() {
    servers.protectLogged("log0", 10);
  }

  /** The usual servers, except that the test supplies the replies to dry-run queries. */
  private ServerRpc answering(Reply... replies) {
    return new ServerRpc() {
      @Override
      public Reply call(String server, Command command) throws IOException, InterruptedException {
        if (command instanceof Command.ListPoints) return servers.call(server, command);
        asked.add(server + " " + command);
        return replies[asked.size() - 1];
      }

      @Override
      public CatalogView fetchCatalog() throws IOException, InterruptedException {
        return servers.fetchCatalog();
      }
    };
  }

  private static PointRemovalDecision disposition(long gid, String... reasons) {
    return new PointRemovalDecision(gid, T0.plusSeconds(gid), Optional.empty(), List.of(reasons));
  }

  private static String notified(long gid) {
    return "gid %d (%s)".formatted(gid, UnitFormat.time(T0.plusSeconds(gid)));
  }

  private static RemovalPreview preview(List<PointRemovalDecision> dispositions) {
    return new RemovalPreview("log0", "a0", PointRemovalPreview.pageOfDecisions(dispositions, 0));
  }

  @Test
  void aLongRetentionListSaysWhereItContinues() {
    List<PointRemovalDecision> many =
        LongStream.range(0, 3000)
            .mapToObj(gid -> gid % 3 == 0 ? disposition(gid, "recent") : disposition(gid))
            .toList();
    assertThat(new RemovalFormatter(preview(many)).table().lines())
        .hasSize(PointRemovalPreview.ROWS_MAX + 3)
        .endsWith(
            "to see more, add --list-from 750",
            "log0 on a0: the policy would remove 2000 of 3000 points, from %s to %s"
                .formatted(notified(1), notified(2999)));
  }

  @Test
  void aMergeReportsWhichPointsAreRemovedAndWhyOthersAreKept() throws Exception {
    RemovalPreview removal =
        preview(List.of(disposition(2), disposition(3, "held"), disposition(5)));
    assertThat(new RemovalFormatter(removal).format().lines())
        .containsExactly(
            "points of log0 on a0:",
            "  2 will be DESTROYED, from %s to %s".formatted(notified(2), notified(5)),
            "  %s stays: in use".formatted(notified(3)));
    assertThat(SchemaValidator.of("removal").violations(Cbor.jsonMapper().valueToTree(removal)))
        .isEmpty();
  }

  @Test
  void aLongListOfKeptPointsIsShortened() {
    List<PointRemovalDecision> many =
        LongStream.range(0, 25).mapToObj(gid -> disposition(gid, "reason " + gid)).toList();
    assertThat(new RemovalFormatter(preview(many)).format().lines())
        .hasSize(23)
        .contains("  no points will be destroyed")
        .endsWith("  and 5 more stay");
  }

  private RestorePreview effect(String to, DeviceInfo found) throws Exception {
    return points(answering(new Reply.DeviceFound(found, null, Optional.empty())))
        .previewRestore(
            "log0", new PointSelector(3L, null, null, null), null, HostPath.parse("target", to));
  }

  /** A dry run works while a database uses the volume. */
  @Test
  void aDryRunOfAnInPlaceRestoreWorksWhileClientsAreConnected() throws Exception {
    servers.setLogInfo("log0", LogInfoFixture.with("nbdfuse (pid 7)"));
    InPlaceRestorePreview effect =
        points(servers)
            .previewRestore(
                new RestoreSourceWorkflow.Input("log0", 3L, null, null, null, null, null));
    assertThat(effect.gid()).isEqualTo(3);
    assertThat(effect.obstacles()).extracting(ErrorInfo::code).containsExactly(ErrorCode.IN_USE);
    assertThat(RestoreEffectFormatter.format(effect))
        .contains("gid 3 (")
        .contains("! refused now: log0 is in use (connected over NBD: nbdfuse (pid 7))");
    assertThat(
            SchemaValidator.of("restore-in-place-dry-run")
                .violations(Cbor.jsonMapper().valueToTree(effect)))
        .isEmpty();
  }

  @Test
  void aDryRunReportsThePointEvenIfTheTargetIsUnusable() throws Exception {
    ErrorInfo used = ErrorInfo.of(ErrorCode.IN_USE, "/x is the source of vol1").found("it is used");
    RestorePreview effect =
        points(answering(new Reply.Refused(used)))
            .previewRestore(
                "log0",
                new PointSelector(3L, null, null, null),
                null,
                HostPath.parse("target", "n0:/x"));
    assertThat(effect.gid()).isEqualTo(3);
    assertThat(RestoreEffectFormatter.format(effect))
        .endsWith("! refused now: /x is the source of vol1 (it is used)");
    assertThat(
            SchemaValidator.of("restore-dry-run").violations(Cbor.jsonMapper().valueToTree(effect)))
        .isEmpty();
  }

  /** Rule K6: the dry run queries the server that would do the writing. */
  @Test
  void aRestoreReportsWhatIsAtItsTarget() throws Exception {
    DeviceInfo file = new DeviceInfo("/x", DeviceInfo.Kind.FILE, 1 << 20, "1:2", false);
    RestorePreview effect = effect("n1:/x", file);
    assertThat(asked).singleElement().asString().startsWith("s1 ExamineRestoreTarget");
    assertThat(effect.needsOverwrite()).isTrue();
    assertThat(RestoreEffectFormatter.format(effect))
        .contains("restoring log0 to n1:/x:", "gid 3 (", "4.0 MiB from a0")
        .endsWith(
            "a file of 1.0 MiB that contains data; restoring requires --overwrite, which DESTROYS that data");
    assertThat(
            SchemaValidator.of("restore-dry-run").violations(Cbor.jsonMapper().valueToTree(effect)))
        .isEmpty();
  }

  @Test
  void aRestoreToANewFileNeedsNoOverwrite() throws Exception {
    RestorePreview effect = effect("n0:/x", DeviceInfo.absent("/x"));
    assertThat(asked).singleElement().asString().startsWith("a0 ExamineRestoreTarget");
    assertThat(effect.needsOverwrite()).isFalse();
    assertThat(RestoreEffectFormatter.format(effect)).endsWith("target: nothing is there");
  }

  private static PointClient points(ServerRpc servers) {
    return new PointClient(servers, Env.system());
  }
}

package io.backstay.client.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.RequestingRun;
import io.backstay.model.VolumeKind;
import io.backstay.model.WaitReason;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PlacementPolicy;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests which servers are asked for their operations, and what is shown for those that do not
 * answer.
 */
class OperationCollectorTest {
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");
  private static final Optional<WaitReason> UNREACHABLE =
      Optional.of(new WaitReason(Optional.of("a0"), NOW, "connection refused"));

  private final List<String> asked = new ArrayList<>();

  /** Two volumes have a running operation; s1 does not answer. */
  private final class FakeServerRpc implements ServerRpc {
    @Override
    public Reply call(String server, Command command) throws IOException {
      asked.add(server);
      if (server.equals("s1")) throw new UnreachableException("s1 is unreachable", null);
      return new Reply.Operations(
          List.of(
              report(server, "busy", OperationReport.State.RUNNING),
              report(server, "late", OperationReport.State.RUNNING)));
    }

    @Override
    public CatalogView fetchCatalog() {
      throw new AssertionError("not asked");
    }
  }

  private static OperationReport report(String server, String volume, OperationReport.State state) {
    return RecordFixtures.operationReport(
        "r/" + state,
        OperationKind.FULL_BACKUP,
        volume,
        server,
        state,
        "sending",
        45,
        100,
        45,
        0,
        NOW.minusSeconds(60),
        NOW,
        volume.equals("late") ? UNREACHABLE : Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        RequestingRun.NONE);
  }

  private static Reply.VolumeInfo info(String volume, String... running) {
    return new Reply.VolumeInfo(
        volume,
        VolumeKind.PLAIN,
        4096,
        "READY",
        1,
        1,
        List.of(running),
        List.of(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  private List<CurrentOperation> operations(Map<String, Reply.Volumes> replies) {
    OperationCollector operations =
        new OperationCollector(
            new VolumeInfoByServer(
                replies, Map.of(), NOW, OverdueChecker.NONE, PlacementPolicy.NONE));
    operations.detailQueries(new FakeServerRpc()).forEach(Runnable::run);
    return operations.all();
  }

  @Test
  void onlyServersThatReportRunningOperationsAreAsked() {
    List<CurrentOperation> found =
        operations(
            Map.of(
                "s0",
                new Reply.Volumes(
                    List.of(
                        info("idle"), info("busy", "full-backup"), info("late", "full-backup"))),
                "a0",
                new Reply.Volumes(List.of(info("busy", "receiving")))));
    assertThat(asked).containsExactly("s0");
    assertThat(found).extracting(CurrentOperation::volume).containsExactly("late", "busy");
    assertThat(found.getFirst().waiting().orElseThrow().text())
        .startsWith("a0 since ")
        .endsWith("connection refused");
    assertThat(found.getLast().bytesDone()).contains(45L);
  }

  @Test
  void anOperationIsShownEvenIfItsServerGivesNoDetails() {
    assertThat(operations(Map.of("s1", new Reply.Volumes(List.of(info("busy", "restore"))))))
        .containsExactly(CurrentOperation.withoutDetails("busy", "restore", "s1"));
  }

  @Test
  void manyOperationsDoNotCauseManyRequests() {
    int many = 500;
    List<Reply.VolumeInfo> volumes =
        IntStream.range(0, many).mapToObj(i -> info("v" + i, "replicate")).toList();
    assertThat(operations(Map.of("s1", new Reply.Volumes(volumes)))).hasSize(many);
    assertThat(asked).containsExactly("s1");
  }
}

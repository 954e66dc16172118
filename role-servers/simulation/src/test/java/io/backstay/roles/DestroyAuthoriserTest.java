package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.grant;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** An archive asks the catalog immediately before it destroys data (rule K11). */
@Timeout(60)
class DestroyAuthoriserTest {
  private static final int BYTES = 2 * InMemoryGroup.MIB;
  private static final String TARGET = "/restore/target";

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();
  private final LoggedVolumeFixture source = new LoggedVolumeFixture(group, BYTES);
  private List<Long> before;

  @BeforeEach
  void begin() throws Exception {
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    source.backUp("r0/backup");
    for (int i = 0; i < 3; i++) {
      source.putRandom(0, 4096);
      source.snapshot("snapshot" + i);
    }
    source.awaitPoint(source.newestGid());
    before = gids();
    group.archive.disk.devices().create(TARGET, BYTES).close();
  }

  /** All destructive operations, each with an operator's grant. */
  private Map<String, Work> destroying() {
    long middle = before.get(1);
    long newest = source.newestGid();
    String merged = "%d-%d".formatted(middle, newest);
    Map<String, Work> all = new TreeMap<>();
    all.put("delete", new Work.DeletePoint(middle, allowed("delete-point", Long.toString(middle))));
    all.put("apply", new Work.Apply(middle, allowed("apply", Long.toString(middle))));
    all.put("merge", new Work.Merge(middle, newest, allowed("merge", merged)));
    all.put("delete-volume", new Work.DeleteVolume(allowed("delete-volume", "")));
    all.put(
        "restore",
        InMemoryGroup.restoreWork(
            newest,
            TARGET,
            Optional.empty(),
            Work.OverwriteMode.OVERWRITE,
            allowed("restore", TARGET)));
    return all;
  }

  private static Optional<SignedContent> allowed(String command, String target) {
    return Optional.of(grant(command, target, command));
  }

  private List<Long> gids() throws Exception {
    return group.points().stream().map(Point::gid).toList();
  }

  @Test
  void aFinishedRunDestroysNothing() throws Exception {
    group.stubDestroyCheck(
        _ -> new Reply.Refused(ErrorInfo.of(ErrorCode.SUPERSEDED, "the run was cancelled")));
    for (Map.Entry<String, Work> entry : destroying().entrySet()) {
      String operation = "old/" + entry.getKey();
      long epoch = entry.getValue() instanceof Work.Restore ? 0 : 9;
      group.archive.start(operation, epoch, entry.getValue());
      OperationReport report = group.archive.await(operation);
      assertThat(InMemoryGroup.errorCode(report)).as(operation).isEqualTo(ErrorCode.SUPERSEDED);
      assertThat(gids()).as(operation).containsAll(before);
    }
    assertThat(InMemoryGroup.read(group.archive.disk, TARGET)).containsOnly(0);
    source.assertRestored(source.newestGid());
  }

  /**
   * The operation waits, shows the reason, and continues when the catalog answers. A restart
   * changes nothing (rule R0b).
   */
  @Test
  void nothingIsDestroyedWhileTheCatalogIsUnreachable() throws Exception {
    AtomicInteger asked = new AtomicInteger();
    group.stubDestroyCheck(_ -> {
      asked.incrementAndGet();
      throw new UncheckedIOException(new IOException("c0: connection refused"));
    });
    group.archive.start("r5/delete", 9, destroying().get("delete"));
    while (asked.get() < 2) InMemoryGroup.pause();
    group.archive.killAndRestart();
    asked.set(0);
    while (asked.get() < 2) InMemoryGroup.pause();
    assertThat(gids()).containsAll(before);
    group.catalog = _ -> new Reply.Done();
    assertThat(group.archive.await("r5/delete").state()).isEqualTo(State.DONE);
    assertThat(gids()).doesNotContain(before.get(1)).contains(before.getFirst());
  }
}

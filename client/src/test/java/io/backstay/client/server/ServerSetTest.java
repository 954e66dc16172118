package io.backstay.client.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.GroupHistory;
import io.backstay.model.RevocationList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Labels are changed by compare-and-set (rule R7). */
class ServerSetTest {
  private ServerRecord stored =
      new ServerRecord("a0", Role.ARCHIVE, "n0", "a0:1", "").withLabels(Map.of("rack", "r1"));
  private long version = 1;
  private int written;

  /** Concurrent changes between the read and the write. */
  private final List<Runnable> others = new ArrayList<>();

  private final ServerRpc catalog =
      new ServerRpc() {
        @Override
        public Reply call(String server, Command command) {
          return switch (command) {
            case Command.ReadCatalog _ -> read();
            case Command.WriteServer write when write.expectedVersion() == version -> {
              write(write.server());
              yield new Reply.Written(version);
            }
            case Command.WriteServer _ ->
                new Reply.Refused(ErrorInfo.of(ErrorCode.VERSION_CONFLICT, "changed by others"));
            default -> throw new AssertionError(command);
          };
        }

        @Override
        public CatalogView fetchCatalog() {
          throw new AssertionError("an old copy is not good enough");
        }
      };

  private Reply read() {
    var records =
        new Reply.CatalogRecords(
            new CatalogVersion(new GroupHistory("0000000a", List.of()), version),
            "g",
            List.of(stored),
            Map.of("a0", version),
            List.of(),
            List.of(),
            List.of(),
            List.of(),
            RevocationList.NONE);
    if (!others.isEmpty()) others.removeFirst().run();
    return records;
  }

  private void write(ServerRecord server) {
    stored = server;
    version++;
    written++;
  }

  private ServerClient.LabelChange change(Map<String, String> given, String... removed)
      throws Exception {
    return ServerClient.compareAndSetLabels(catalog, "a0", given, List.of(removed));
  }

  @Test
  void labelsAreAddedChangedAndRemoved() throws Exception {
    ServerClient.LabelChange changed = change(Map.of("datacenter", "tokyo", "rack", "r2"));
    assertThat(changed.labels()).isEqualTo(Map.of("datacenter", "tokyo", "rack", "r2"));
    assertThat(changed.before()).isEqualTo(Map.of("rack", "r1"));
    assertThat(stored.labels()).isEqualTo(Map.of("datacenter", "tokyo", "rack", "r2"));
    assertThat(change(Map.of(), "rack", "datacenter").labels()).isEmpty();
    assertThat(stored.labels()).isEmpty();
  }

  @Test
  void concurrentChangesArePreserved() throws Exception {
    others.add(() -> write(stored.withLabels(Map.of("rack", "r1", "datacenter", "osaka"))));
    change(Map.of("rack", "r2"));
    assertThat(stored.labels()).isEqualTo(Map.of("datacenter", "osaka", "rack", "r2"));
  }

  @Test
  void anUpdateGivesUpAfterRepeatedConflicts() {
    for (int i = 0; i < 100; i++) others.add(() -> version++);
    assertThatThrownBy(() -> change(Map.of("rack", "r2")))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(ErrorCode.VERSION_CONFLICT));
    assertThat(written).isZero();
  }

  @Test
  void nothingIsWrittenIfNothingChanges() throws Exception {
    assertThat(change(Map.of("rack", "r1"), "room"))
        .matches(change -> change.labels().equals(change.before()));
    assertThat(written).isZero();
  }
}

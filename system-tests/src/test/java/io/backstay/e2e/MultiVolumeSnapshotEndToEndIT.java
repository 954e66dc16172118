package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rule S5 with real processes: no multi-volume snapshot has a later record without an earlier one.
 */
@Tag("system")
class MultiVolumeSnapshotEndToEndIT {
  private static final int SNAPSHOTS = 200;

  /** Runs for the same volumes must take turns without blocking each other for good. */
  private static final int AT_ONCE = 3;

  private record TakenSnapshot(String label, String time, long acknowledged) {}

  @Test
  void everySnapshotHasConsecutiveRecords(@TempDir Path directory) throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"), "--storages", "2")) {
      List<Future<TakenSnapshot>> taken = new ArrayList<>();
      NumberedRecordWriter records = new NumberedRecordWriter(group);
      try (records;
          ExecutorService users = Executors.newFixedThreadPool(AT_ONCE)) {
        for (int i = 0; i < SNAPSHOTS; i++) {
          String label = "n" + i;
          taken.add(users.submit(() -> take(group, records, label)));
        }
      }
      // Once the last snapshot is restorable, so are all earlier ones.
      JsonNode last =
          group.backstay("snapshot", "take", "vol0", "vol1").successJson("snapshot-take-several");
      assertThat(last.path("snapshots").findValuesAsText("time"))
          .containsOnly(last.path("time").asText());

      for (int i = 0; i < SNAPSHOTS; i++) {
        TakenSnapshot one = taken.get(i).get();
        if (i % 2 == 0) records.assertOneInstant(one.acknowledged(), "--label", one.label());
        else records.assertOneInstant(one.acknowledged(), "--at", one.time());
      }
    }
  }

  private static TakenSnapshot take(LiveGroup group, NumberedRecordWriter records, String label)
      throws InterruptedException {
    long acknowledged = records.awaitNext();
    JsonNode result =
        group.runChecked("snapshot", "take", "vol0", "vol1", "--label", label, "--no-wait");
    return new TakenSnapshot(label, result.path("time").asText(), acknowledged);
  }
}

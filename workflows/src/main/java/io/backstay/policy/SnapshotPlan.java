package io.backstay.policy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import java.util.List;

/**
 * The storage server that takes a snapshot, and the archives that should get it.
 *
 * @param archives the candidates; it is enough if one of them receives the snapshot
 */
public record SnapshotPlan(Head head, String volume, String storage, List<String> archives)
    implements Plan {
  public SnapshotPlan {
    archives = List.copyOf(archives);
  }

  /**
   * @throws RefusedException {@code needs-log}
   */
  public static SnapshotPlan choose(Head head, ProtectionRecord record) throws RefusedException {
    ArchiveChoice.requireLog(record, "take a snapshot of");
    return new SnapshotPlan(head, record.volume(), record.storage(), record.archives());
  }

  @Override
  public String server() {
    return storage;
  }

  @Override
  public String words() {
    return "take a snapshot of %s on %s; it becomes restorable from %s once the log arrives there"
        .formatted(volume, storage, String.join(" or ", archives));
  }
}

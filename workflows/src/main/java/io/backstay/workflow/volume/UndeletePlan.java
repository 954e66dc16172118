package io.backstay.workflow.volume;

import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import java.util.List;

/**
 * A deleted volume that is being recovered.
 *
 * @param record its newest record, from an archive
 * @param epoch the highest epoch that any server has seen for this name
 * @param archives reachable archives that had the volume
 */
public record UndeletePlan(Head head, VolumeRecord record, long epoch, List<String> archives)
    implements Plan.Persistent {
  public UndeletePlan {
    archives = List.copyOf(archives);
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return archives.getFirst();
  }

  @Override
  public String description() {
    return "undelete %s on %s, then on %s"
        .formatted(volume(), String.join(", ", archives), record.storage());
  }
}

package io.backstay.workflow.recovery;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;

/** The archive with damaged data, and the archive with an intact copy (rule P19). */
public record HealPlan(Head head, String volume, String archive, String from) implements Plan {
  /**
   * @param from null for any other archive of the volume
   * @throws RefusedException if there is no other archive
   */
  public static HealPlan choose(
      Head head, CatalogView view, ProtectionRecord record, String archive, String from)
      throws RefusedException {
    if (from != null)
      return new HealPlan(
          head, record.volume(), archive, new GroupServers(view).named(from, Role.ARCHIVE).name());
    String other =
        record.copiesBut(archive).stream()
            .findFirst()
            .orElseThrow(() ->
                new RefusedException(
                    Refusal.of(RefusalCode.WRONG_STATE, "no other archive has the volume")
                        .attempted("heal %s at %s".formatted(record.volume(), archive))
                        .next(
                            "run 'backstay backup hash %s' to create new, intact points; points that depend on the damaged data will remain damaged"
                                .formatted(record.volume()))));
    return new HealPlan(head, record.volume(), archive, other);
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String words() {
    return "replace the damaged data of %s on %s with data from %s"
        .formatted(volume, archive, from);
  }
}

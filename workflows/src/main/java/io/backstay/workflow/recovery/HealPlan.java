package io.backstay.workflow.recovery;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;

/** The archive with damaged data, and the archive with an intact copy. */
public record HealPlan(Head head, String volume, String archive, String from) implements Plan {
  /**
   * @param from null for any other archive of the volume
   * @throws BackstayException if there is no other archive
   */
  public static HealPlan choose(
      Head head, CatalogView view, VolumeRecord record, String archive, String from)
      throws BackstayException {
    if (from != null)
      return new HealPlan(
          head,
          record.volume(),
          archive,
          new ServerResolver(view).byName(from, Role.ARCHIVE).name());
    String other =
        record.allArchivesExcept(archive).stream()
            .findFirst()
            .orElseThrow(() ->
                ErrorCode.WRONG_STATE
                    .exception("no other archive has the volume")
                    .attempted("heal %s at %s".formatted(record.volume(), archive))
                    .next(
                        "run 'backstay backup hash %s' to create new, intact points; points that depend on the damaged data will remain damaged"
                            .formatted(record.volume())));
    return new HealPlan(head, record.volume(), archive, other);
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String description() {
    return "replace the damaged data of %s on %s with data from %s"
        .formatted(volume, archive, from);
  }
}

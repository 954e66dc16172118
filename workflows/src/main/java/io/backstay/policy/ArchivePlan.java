package io.backstay.policy;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.Optional;

/**
 * The archive that performs a run's work.
 *
 * @param bucket present if the work concerns the archive's copy in this bucket
 */
public record ArchivePlan(
    Head head,
    String volume,
    String archive,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> bucket)
    implements Plan {
  public ArchivePlan(Head head, String volume, String archive) {
    this(head, volume, archive, Optional.empty());
  }

  /** The copy that the user named: the bucket, or else the archive. */
  public String bucketOrArchiveName() {
    return bucket.orElse(archive);
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String description() {
    return "%s at %s".formatted(volume, bucketOrArchiveName());
  }
}

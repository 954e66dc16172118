package io.backstay.policy;

/** The archive that performs a run's work. */
public record ArchivePlan(Head head, String volume, String archive) implements Plan {
  @Override
  public String server() {
    return archive;
  }

  @Override
  public String words() {
    return "%s at %s".formatted(volume, archive);
  }
}

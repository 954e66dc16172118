package io.backstay.diagnosis;

/** A location that holds data of a volume. */
public record VolumeCopy(Kind kind, String server) implements Comparable<VolumeCopy> {
  /** Declared in the order in which findings are shown. */
  public enum Kind {
    /** The volume's record in the catalog. */
    RECORD("record"),
    /** The data device. */
    SOURCE("data"),
    /** The volume's metadata on the storage server and, for a logged volume, the log. */
    LOG("log"),
    /** The volume's data on a second storage server. */
    STANDBY("second copy of the data"),
    /** Diffs at a proxy that have not reached every archive yet. */
    SPOOL("diffs"),
    /** The points at an archive. */
    ARCHIVE("points");

    private final String description;

    Kind(String description) {
      this.description = description;
    }
  }

  @Override
  public int compareTo(VolumeCopy other) {
    int byKind = kind.compareTo(other.kind);
    return byKind != 0 ? byKind : server.compareTo(other.server);
  }

  /** Such as "the points at a0". */
  @Override
  public String toString() {
    return "the " + kind.description + " at " + server;
  }
}

package io.backstay.bucket;

import io.backstay.model.Point;
import io.backstay.wire.Message;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The object that makes a point. It is uploaded after all of the point's data.
 *
 * @param id random; the pieces of this upload have it in their names
 * @param createdVersion distinguishes volumes that had the same name
 * @param archive the archive that uploaded the point
 * @param history the group's history at that time
 * @param origin the point's position in the volume's log, which an archive needs to store it again
 * @param base id of the record whose point this diff changes; empty for a full image
 */
public record PointRecord(
    String id,
    SeriesName series,
    String volume,
    long createdVersion,
    String archive,
    String history,
    Point point,
    Message.ImageLogStart origin,
    Optional<String> base,
    Pieces pieces) {
  /** A forged record that lacks a field must count as damaged, and not break the whole listing. */
  public PointRecord {
    Stream.of(id, series, volume, archive, history, point, origin, base, pieces)
        .forEach(Objects::requireNonNull);
  }

  /**
   * The data of one upload. Older references are moved to manifests, so that even the record of a
   * huge volume stays small.
   *
   * @param manifests objects that each contain a {@link Manifest}
   * @param latest the pieces that are in no manifest
   * @param bytes the stored size of all pieces
   */
  public record Pieces(List<ObjectRef> manifests, List<ObjectRef> latest, long bytes) {
    public static final Pieces NONE = new Pieces(List.of(), List.of(), 0);

    public Pieces {
      manifests = List.copyOf(manifests);
      latest = List.copyOf(latest);
    }

    Pieces plus(ObjectRef piece) {
      return new Pieces(manifests, append(latest, piece), bytes + piece.bytes());
    }

    /** These pieces after {@link #latest} were stored in a manifest. */
    Pieces withManifest(ObjectRef manifest) {
      return new Pieces(append(manifests, manifest), List.of(), bytes);
    }

    private static List<ObjectRef> append(List<ObjectRef> some, ObjectRef another) {
      return Stream.concat(some.stream(), Stream.of(another)).toList();
    }
  }

  /** A list of pieces that is stored as an object of its own. */
  record Manifest(List<ObjectRef> pieces) {
    Manifest {
      pieces = List.copyOf(pieces);
    }
  }

  public PointRecord withPieces(Pieces others) {
    return new PointRecord(
        id, series, volume, createdVersion, archive, history, point, origin, base, others);
  }

  /** This record without its references, for holding many records in memory. */
  public PointRecord withoutPieces() {
    return withPieces(new Pieces(List.of(), List.of(), pieces.bytes()));
  }

  /** Whether this record has the given point. Gid and time together identify a point. */
  public boolean matches(Point other) {
    return point.gid() == other.gid() && point.time().equals(other.time());
  }
}

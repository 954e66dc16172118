package io.backstay.bucket;

import java.util.Objects;

/**
 * Names a series: the points of one volume that one archive uploaded in one history of the group. A
 * series begins with a full image and depends on no other, and only its archive deletes from it.
 *
 * @param volume the {@link BucketEncryptionKey#pseudonymizeName pseudonym} of the volume's name
 * @param id 16 hexadecimal digits
 */
public record SeriesName(String volume, String id) {
  public SeriesName {
    Objects.requireNonNull(volume, "volume");
    Objects.requireNonNull(id, "id");
  }

  /** The prefix of all records in the series. */
  public String recordPrefix() {
    return "%s%s/%s/".formatted(EncryptedBucket.RECORDS, volume, id);
  }

  /** The prefix of all pieces and manifests in the series. */
  public String piecePrefix() {
    return "%s%s/%s/".formatted(EncryptedBucket.PIECES, volume, id);
  }

  /** The prefix of one upload's record. It exists more than once if an answer was lost. */
  public String recordPrefix(String upload) {
    return recordPrefix() + upload + "/";
  }

  /** The prefix of one upload's pieces and manifests. */
  public String piecePrefix(String upload) {
    return piecePrefix() + upload + "/";
  }
}

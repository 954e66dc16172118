package io.backstay.wire;

import io.backstay.model.CatalogVersion;
import java.util.List;

/**
 * What the catalog signs with each state that it hands out. The hashes cover all records, so a
 * server cannot alter its copy.
 *
 * @param volumes see {@link Reply.CatalogRecords#hashOfVolumes}
 * @param rest hash of all other records
 */
public record CatalogDigest(CatalogVersion version, String volumes, String rest) {

  public static CatalogDigest of(Reply.CatalogRecords records) {
    return of(records, records.hashOfVolumes());
  }

  /** For a caller that already has the hash of the volumes, which is expensive. */
  public static CatalogDigest of(Reply.CatalogRecords records, String hashOfVolumes) {
    List<Object> rest =
        List.of(
            records.group(),
            records.servers(),
            records.serverVersions(),
            records.reservations(),
            records.schedules(),
            records.revocations(),
            records.nodes(),
            records.active());
    return new CatalogDigest(records.version(), hashOfVolumes, Cbor.hashIgnoringMapOrder(rest));
  }
}

package io.backstay.sim;

import com.fasterxml.jackson.databind.JsonNode;

/**
 * A point with the data that it had when it was first seen. It must never change.
 *
 * @param serial serial number of its files at the archive
 * @param image the expected data of a restore
 * @param seenNanos time when it was first seen
 */
record PointModel(
    long gid, long serial, JsonNode point, String operation, ModelImage image, long seenNanos) {
  String rawPath(String volume) {
    return "%s/volumes/%s/image-%06d.raw".formatted(SimulatedHost.STATE, volume, serial);
  }

  String sumsPath(String volume) {
    return "%s/volumes/%s/image-%06d.sums".formatted(SimulatedHost.STATE, volume, serial);
  }
}

package io.backstay.sim;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.images.ImageFiles;

/**
 * A point with the data that it had when it was first seen. It must never change.
 *
 * @param serial serial number of its files at the archive
 * @param image the expected data of a restore
 * @param seenNanos time when it was first seen
 */
record PointModel(
    long gid, long serial, JsonNode point, String operation, ModelImage image, long seenNanos) {
  String imagePath(String volume) {
    return SimulatedHost.volumePath(volume) + "/" + ImageFiles.directoryName(serial);
  }
}

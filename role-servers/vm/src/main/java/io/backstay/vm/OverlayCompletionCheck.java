package io.backstay.vm;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Checks whether a qcow2 overlay has received all data of the point below it. */
final class OverlayCompletionCheck {
  /** Limits the output of one call to about 16 MB, even if every other cluster is allocated. */
  private static final long WINDOW_BYTES = 8L << 30;

  private final Libvirt libvirt;
  private final Path file;

  OverlayCompletionCheck(Libvirt libvirt, Path file) {
    this.libvirt = libvirt;
    this.file = file;
  }

  /**
   * The evidence that the archive is no longer needed: the file names no backing file, and every
   * range that it does not contain is a hole in the point. Reads only metadata.
   */
  boolean isComplete(RemotePointDisk point) throws IOException {
    JsonNode info = Cbor.jsonMapper().readTree(qemuImg("info"));
    if (info.has("backing-filename")) return false;
    for (long start = 0; start < point.sizeBytes(); start += WINDOW_BYTES) {
      String map = qemuImg("map", "--start-offset=" + start, "--max-length=" + WINDOW_BYTES);
      try (MappingIterator<JsonNode> extents =
          Cbor.jsonMapper().readerFor(JsonNode.class).readValues(map)) {
        while (extents.hasNext()) {
          JsonNode extent = extents.next();
          long from = extent.path("start").asLong();
          // QEMU before 6.1 does not report whether a range of zeroes is present.
          boolean isPresent = extent.path("present").asBoolean(true);
          if (!isPresent && !point.isHole(from, from + extent.path("length").asLong()))
            return false;
        }
      }
    }
    return true;
  }

  private String qemuImg(String... command) throws IOException {
    return libvirt.runProgram(
        "qemu-img",
        Stream.concat(
                Stream.of(command),
                Stream.of("--force-share", "--output=json", "-f", "qcow2", file.toString()))
            .toArray(String[]::new));
  }
}

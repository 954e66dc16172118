package io.backstay.cli.demo;

import io.backstay.nbd.NbdClient;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.zip.CRC32;

/** Copies the changes of a local image to a logged volume, which must initially be all zeroes. */
final class ImageToVolumeCopier {
  private final SparseImageReader image;
  private final String nbdUri;

  /** The checksums of the volume's chunks that contain data, by offset. */
  private Map<Long, Long> checksums = Map.of();

  ImageToVolumeCopier(SparseImageReader image, String nbdUri) {
    this.image = image;
    this.nbdUri = nbdUri;
  }

  /** Writes the chunks that have changed over NBD. They are durable when this returns. */
  void sync() throws IOException {
    Map<Long, Long> current = new HashMap<>();
    byte[] bytes = new byte[SparseImageReader.CHUNK_BYTES];
    try (NbdClient client = NbdClient.connect(nbdUri)) {
      image.forEachDataChunk((offset, chunk) -> {
        chunk.get(bytes);
        // CRC32C would miss changes to ext4's superblock, which ends in its own CRC32C.
        CRC32 checksum = new CRC32();
        checksum.update(bytes);
        current.put(offset, checksum.getValue());
        if (!current.get(offset).equals(checksums.get(offset))) client.write(bytes, offset);
      });
      for (long offset : checksums.keySet())
        if (!current.containsKey(offset)) client.trim(offset, SparseImageReader.CHUNK_BYTES);
      client.flush();
    }
    checksums = current;
  }
}

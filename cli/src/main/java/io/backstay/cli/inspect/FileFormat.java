package io.backstay.cli.inspect;

import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.SuperSectorPair;
import io.backstay.wlog.WlogHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.util.Locale;

/** The formats that {@code tool inspect} reads. */
enum FileFormat {
  WLOG,
  WDIFF,
  LOG_DEVICE;

  /**
   * Finds the format whose header has a valid checksum. The log device is tried last, because the
   * data in a wlog or wdiff may contain a super sector.
   *
   * @throws MalformedLogException if there is none
   */
  static FileFormat detect(ReadableByteChannel file) throws IOException {
    ByteBuffer head =
        ByteBuffer.allocate(SuperSectorPair.HEAD_OFFSET_BYTES + SuperSectorPair.HEAD_BYTES);
    while (head.hasRemaining() && file.read(head) >= 0) {}
    for (FileFormat format : values())
      if (format.matches(ByteBuffer.wrap(head.array()))) return format;
    throw new MalformedLogException(
        "no valid header of a wlog, wdiff or log device; for details, specify --format");
  }

  private boolean matches(ByteBuffer head) {
    try {
      switch (this) {
        case WLOG -> WlogHeader.read(head);
        case WDIFF -> DiffHeader.read(head);
        case LOG_DEVICE ->
            SuperSectorPair.read(head.position(SuperSectorPair.HEAD_OFFSET_BYTES)).validSector();
      }
      return true;
    } catch (MalformedLogException | MalformedDiffException e) {
      return false;
    }
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}

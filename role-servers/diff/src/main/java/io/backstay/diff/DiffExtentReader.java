package io.backstay.diff;

import io.backstay.wlog.SessionUuid;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Reads a wdiff as a sequence of non-overlapping extents in address order. Not thread-safe. */
public interface DiffExtentReader extends Closeable {
  /** Name of the input, for messages. */
  String name();

  /** Identifies the session of the log from which the diff was made. */
  SessionUuid sessionUuid();

  /**
   * The next extent; empty at the end.
   *
   * @throws io.backstay.wdiff.MalformedDiffException with the position and the actual and expected
   *     values
   */
  Optional<DiffExtent> next() throws IOException;

  /** Current position in the file, for messages. */
  long position();

  /**
   * The stored payload of the current extent's record, with its checksum verified. A direct buffer,
   * valid until {@link #next()}. Only for normal extents.
   */
  ByteBuffer storedPayload() throws IOException;

  /**
   * The decompressed data, trimmed to the current extent. A direct buffer, valid until {@link
   * #next()}. Only for normal extents.
   */
  ByteBuffer decompressedData(CodecSet codecs) throws IOException;
}

package io.backstay.client.file;

import io.backstay.model.BackstayException;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Optional;

/** Where a download goes. The caller of a download must discard it if the call fails. */
public interface DownloadTarget {
  /**
   * Called once, before the first byte. The stream is not closed.
   *
   * @param sizeBytes empty for a packed directory
   */
  OutputStream openStream(String fileName, Optional<Long> sizeBytes)
      throws BackstayException, IOException;
}

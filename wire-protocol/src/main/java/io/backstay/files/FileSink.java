package io.backstay.files;

import io.backstay.model.BackstayException;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Receives a copy of a file, a directory or a whole point. Each {@link #beginEntry} of a file is
 * followed by exactly as many bytes as its size.
 */
public interface FileSink {
  /**
   * @param entry its path is relative to what is being copied, which itself has the path "". A
   *     directory may come after its content, or not at all
   * @param mode the Unix permissions, 0 to 0777
   */
  void beginEntry(FileEntry entry, int mode)
      throws BackstayException, IOException, InterruptedException;

  /**
   * Begins a file that has several names. Its content follows each time, because not every sink can
   * make hard links.
   *
   * @param inode the same for all names of the file
   */
  default void beginHardLink(FileEntry entry, int mode, String inode)
      throws BackstayException, IOException, InterruptedException {
    beginEntry(entry, mode);
  }

  /** The buffer is valid only during the call. */
  void write(ByteBuffer bytes) throws BackstayException, IOException, InterruptedException;

  void writeZeroes(long lengthBytes) throws BackstayException, IOException, InterruptedException;

  /**
   * Everything so far is unreliable because of a damaged file. The copy starts again without it.
   */
  void discardAllAndRestart() throws BackstayException, IOException, InterruptedException;
}

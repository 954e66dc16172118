package io.backstay.client.file;

import io.backstay.files.FileEntry;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Optional;

/**
 * A download of known size. Its last byte is held back, because the size is all that a browser
 * checks.
 */
final class SingleFile extends StreamSink {
  private final Download download;
  private final String name;
  private Optional<OutputStream> out = Optional.empty();
  private long left;
  private Optional<Byte> last = Optional.empty();

  SingleFile(Download download, String name) {
    this.download = download;
    this.name = name;
  }

  @Override
  public void begin(FileEntry entry, int mode) throws RefusedException, IOException {
    if (out.isPresent() || entry.kind() != FileEntry.Kind.FILE)
      throw incomplete("the archive did not send exactly one file");
    left = entry.sizeBytes();
    out = Optional.of(download.begin(name, Optional.of(left)));
  }

  @Override
  void write(byte[] bytes, int length) throws IOException {
    left -= length;
    if (left == 0) last = Optional.of(bytes[length - 1]);
    out.orElseThrow().write(bytes, 0, left == 0 ? length - 1 : length);
  }

  @Override
  void finish() throws RefusedException, IOException {
    if (out.isEmpty()) throw incomplete("this is not a regular file");
    if (last.isPresent()) out.get().write(last.get());
  }
}

package io.backstay.client.file;

import io.backstay.files.FileEntry;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Optional;

/**
 * A download of known size. Its last byte is held back, because the size is all that a browser
 * checks.
 */
final class KnownSizeDownloadSink extends StreamSink {
  private final DownloadTarget download;
  private final String name;
  private Optional<OutputStream> out = Optional.empty();
  private long remainingBytes;
  private Optional<Byte> lastByte = Optional.empty();

  KnownSizeDownloadSink(DownloadTarget download, String name) {
    this.download = download;
    this.name = name;
  }

  @Override
  public void beginEntry(FileEntry entry, int mode) throws BackstayException, IOException {
    if (out.isPresent() || entry.kind() != FileEntry.Kind.FILE)
      throw incompleteError("the archive did not send exactly one file");
    remainingBytes = entry.sizeBytes();
    out = Optional.of(download.openStream(name, Optional.of(remainingBytes)));
  }

  @Override
  void write(byte[] bytes, int length) throws IOException {
    remainingBytes -= length;
    if (remainingBytes == 0) lastByte = Optional.of(bytes[length - 1]);
    out.orElseThrow().write(bytes, 0, remainingBytes == 0 ? length - 1 : length);
  }

  @Override
  void finish() throws BackstayException, IOException {
    if (out.isEmpty()) throw incompleteError("this is not a regular file");
    if (lastByte.isPresent()) out.get().write(lastByte.get());
  }
}

package io.backstay.client.file;

import io.backstay.files.FileEntry;
import io.backstay.model.BackstayException;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.attribute.FileTime;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * A directory as a ZIP file that is safe to unpack on any system. Symbolic links are not packed,
 * but listed in a text file next to the directory.
 */
final class ZipSink extends StreamSink implements Closeable {
  /** A ZIP file ends with an index, which is kept in memory until then. */
  static final int ENTRIES_MAX = 150_000;

  private static final int CHARACTERS_MAX = 100 * ENTRIES_MAX;

  /** Windows treats a backslash or colon as a separator, and ignores trailing dots and spaces. */
  private static final Pattern UNSAFE = Pattern.compile("[\\\\:\\p{Cc}]|(?<![^/])[. ]+(?![^/])");

  private final String top;
  private final BufferedOutputStream out;
  private final Zip zip;
  private final Set<String> names = new HashSet<>();
  private final StringBuilder links = new StringBuilder();
  private long characters;

  private static final class Zip extends ZipOutputStream {
    Zip(OutputStream out) {
      super(out);
      setLevel(Deflater.BEST_SPEED);
    }

    /** Unlike {@link #close}, does not complete the file. */
    void release() {
      def.end();
    }
  }

  ZipSink(DownloadTarget download, String name) throws BackstayException, IOException {
    this.top = sanitize(name);
    this.out =
        new BufferedOutputStream(download.openStream(name + ".zip", Optional.empty()), 1 << 16);
    this.zip = new Zip(out);
  }

  private static String sanitize(String path) {
    return UNSAFE.matcher(path).replaceAll("_");
  }

  @Override
  public void beginEntry(FileEntry entry, int mode) throws BackstayException, IOException {
    String name = entry.path().isEmpty() ? top : top + "/" + sanitize(entry.path());
    characters += name.length() + entry.link().orElse("").length();
    if (names.size() >= ENTRIES_MAX || characters > CHARACTERS_MAX)
      throw incompleteError("a packed directory is limited to %d entries".formatted(ENTRIES_MAX));
    if (entry.kind() == FileEntry.Kind.LINK) {
      links.append(
          "%s -> %s\n".formatted(name, entry.link().orElse("").replaceAll("\\p{Cc}", "_")));
      return;
    }
    String unique = names.add(name) ? name : name + "~" + names.size();
    names.add(unique);
    ZipEntry packed =
        new ZipEntry(entry.kind() == FileEntry.Kind.DIRECTORY ? unique + "/" : unique);
    entry.modified().map(FileTime::from).ifPresent(packed::setLastModifiedTime);
    zip.putNextEntry(packed);
  }

  @Override
  void write(byte[] bytes, int length) throws IOException {
    zip.write(bytes, 0, length);
  }

  @Override
  void finish() throws IOException {
    if (!links.isEmpty()) {
      zip.putNextEntry(new ZipEntry(top + ".links.txt"));
      zip.write(links.toString().getBytes(StandardCharsets.UTF_8));
    }
    zip.finish();
    out.flush();
  }

  @Override
  public void close() {
    zip.release();
  }
}

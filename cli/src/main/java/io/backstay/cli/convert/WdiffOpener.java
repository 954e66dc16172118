package io.backstay.cli.convert;

import io.backstay.diff.BufferedDiffInput;
import io.backstay.diff.DiffExtentReader;
import io.backstay.diff.IndexedDiffReader;
import io.backstay.diff.SortedDiffReader;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.MalformedDiffException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Opens a wdiff by its path. */
public final class WdiffOpener {
  private WdiffOpener() {}

  /**
   * Opens a wdiff of either format.
   *
   * @throws BackstayException {@code not-found}
   * @throws MalformedDiffException if the file is not a wdiff
   */
  public static DiffExtentReader open(Path file) throws IOException, BackstayException {
    requireExists(file, "wdiff");
    return switch (format(file)) {
      case SORTED -> new SortedDiffReader(BufferedDiffInput.of(file.toString(), channel(file)));
      case INDEXED -> new IndexedDiffReader(file.toString(), channel(file));
    };
  }

  private static DiffHeader.Format format(Path file) throws IOException {
    ByteBuffer first = ByteBuffer.allocate(DiffHeader.SIZE_BYTES);
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
      while (first.hasRemaining() && channel.read(first) >= 0) {}
      return DiffHeader.read(first.flip()).format();
    } catch (MalformedDiffException e) {
      throw new MalformedDiffException("%s: %s".formatted(file, e.getMessage()));
    }
  }

  private static FileChannel channel(Path file) throws IOException {
    return FileChannel.open(file, StandardOpenOption.READ);
  }

  /**
   * @param what the kind of file, for the error message, such as "a wdiff"
   */
  static void requireExists(Path file, String what) throws BackstayException {
    if (Files.exists(file)) return;
    throw ErrorCode.NOT_FOUND
        .exception("the file does not exist")
        .found("nothing at " + file.toAbsolutePath())
        .next("specify the path of an existing " + what);
  }
}

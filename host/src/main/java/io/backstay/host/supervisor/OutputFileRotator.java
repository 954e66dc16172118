package io.backstay.host.supervisor;

import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessSpec;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Limits the size of the processes' output files, {@code logs/*.out}. */
final class OutputFileRotator {
  /** A file is rotated at this size. One older file is kept. */
  static final long BYTES_MAX = 8L << 20;

  private static final Logger LOG = LoggerFactory.getLogger(OutputFileRotator.class);

  private OutputFileRotator() {}

  static void rotate(GroupLayout layout) {
    Path logs = layout.processOutputFile(ProcessSpec.SUPERVISOR).getParent();
    if (!Files.isDirectory(logs)) return;
    try (DirectoryStream<Path> files = Files.newDirectoryStream(logs, "*.out")) {
      for (Path file : files) rotate(file);
    } catch (IOException | DirectoryIteratorException e) {
      LOG.warn("the files in {} could not be rotated: {}", logs, e.getMessage());
    }
  }

  /** Truncates the file instead of replacing it, because the process still has it open. */
  private static void rotate(Path file) {
    try {
      if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS) || Files.size(file) < BYTES_MAX)
        return;
      Path older = file.resolveSibling(file.getFileName() + ".1");
      Files.copy(file, older, StandardCopyOption.REPLACE_EXISTING, LinkOption.NOFOLLOW_LINKS);
      FileChannel.open(
              file,
              StandardOpenOption.WRITE,
              StandardOpenOption.TRUNCATE_EXISTING,
              LinkOption.NOFOLLOW_LINKS)
          .close();
    } catch (IOException e) {
      LOG.warn("{} could not be rotated: {}", file, e.getMessage());
    }
  }
}

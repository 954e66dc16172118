package io.backstay.cli.dqlite;

import io.backstay.device.WriterDetector;
import io.backstay.dqlite.DamagedFileException;
import io.backstay.dqlite.NodeDirectoryCopy;
import io.backstay.dqlite.NodeDirectoryReader;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads the node directories that the user specifies. The nodes must be stopped. */
final class NodeDirectoryLoader {
  private NodeDirectoryLoader() {}

  static List<NodeDirectoryCopy> read(List<Path> directories)
      throws IOException, BackstayException {
    List<NodeDirectoryCopy> copies = new ArrayList<>();
    for (Path directory : directories) {
      try {
        requireUnused(directory);
        copies.add(NodeDirectoryReader.read(directory));
        // Checks again, because a node may have been started in the meantime.
        requireUnused(directory);
      } catch (NotDirectoryException | NoSuchFileException | DamagedFileException e) {
        throw ErrorCode.NOT_FOUND
            .exception("this is not a node's data directory")
            .found(
                e instanceof DamagedFileException ? e.getMessage() : directory + " is no directory")
            .next("specify the directories that contain the files metadata1 and open-1");
      }
    }
    return copies;
  }

  private static void requireUnused(Path directory) throws IOException, BackstayException {
    List<Path> files;
    try (Stream<Path> all = Files.list(directory)) {
      files = all.filter(Files::isRegularFile).toList();
    }
    for (Path file : files) {
      Optional<String> writer = WriterDetector.findWriter(file);
      if (writer.isPresent())
        throw ErrorCode.IN_USE
            .exception("a node is still running in this directory")
            .found("%s writes to %s".formatted(writer.get(), file))
            .next("stop the node, copy its directory, and specify the path of the copy");
    }
  }
}

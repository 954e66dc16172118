package io.backstay.cli.demo;

import io.backstay.device.ProgramRunner;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** Stores files in an ext2, ext3 or ext4 file system with {@code debugfs}. */
final class ExtFileStore implements DemoFileStore {
  static final List<String> PROGRAMS = List.of("mke2fs", "debugfs", "e2fsck");

  // Byte offsets in the image, from the kernel's Documentation/filesystems/ext4/super.rst.
  private static final int FREE_BLOCKS = 1024 + 0x0c;
  private static final int FREE_INODES = 1024 + 0x10;
  private static final int LOG_BLOCK_SIZE = 1024 + 0x18;
  private static final int MAGIC = 1024 + 0x38;

  private final ProgramRunner programRunner;
  private final Path scratch;
  private final String directory;

  /**
   * @param scratch a directory on this host for temporary files
   * @param directory the name of a new directory in the file system's root
   */
  ExtFileStore(ProgramRunner programRunner, Path scratch, String directory) {
    this.programRunner = programRunner;
    this.scratch = scratch;
    this.directory = directory;
  }

  void createFileSystem(SparseImageReader image) throws IOException, InterruptedException {
    programRunner.run("mke2fs", "-q", "-F", "-t", "ext4", "-b", "4096", image.path().toString());
  }

  /** Why the files cannot be stored in this image; empty if they can. */
  Optional<String> unusableReason(SparseImageReader image)
      throws IOException, InterruptedException {
    ByteBuffer head = image.readHead(2048).order(ByteOrder.LITTLE_ENDIAN);
    if (head.getShort(MAGIC) != (short) 0xef53)
      return Optional.of("the image does not begin with an ext2, ext3 or ext4 file system");
    long freeBytes =
        Integer.toUnsignedLong(head.getInt(FREE_BLOCKS)) << (10 + head.getInt(LOG_BLOCK_SIZE));
    if (freeBytes < SPACE_BYTES
        || Integer.toUnsignedLong(head.getInt(FREE_INODES)) <= TEXT_FILES + LARGE_FILES)
      return Optional.of("the file system is almost full");
    if (!programRunner.succeeds("e2fsck", "-fn", image.path().toString()))
      return Optional.of("e2fsck reports errors in the file system");
    return Optional.empty();
  }

  @Override
  public String locationDescription() {
    return "the directory /" + directory;
  }

  @Override
  public void write(SparseImageReader image, Map<String, byte[]> files)
      throws IOException, InterruptedException {
    Path originals = Files.createTempDirectory(scratch, "files-");
    List<String> commands = new ArrayList<>(List.of("mkdir " + directory, "cd " + directory));
    for (var file : files.entrySet()) {
      Path original = Files.write(originals.resolve(file.getKey()), file.getValue());
      commands.add("write %s %s".formatted(quoted(original), file.getKey()));
    }
    edit(image, commands);
  }

  @Override
  public void deleteAllFiles(SparseImageReader image, Set<String> names)
      throws IOException, InterruptedException {
    edit(image, names.stream().map(name -> "rm /%s/%s".formatted(directory, name)).toList());
  }

  private void edit(SparseImageReader image, List<String> commands)
      throws IOException, InterruptedException {
    Path script = Files.write(scratch.resolve("debugfs-commands"), commands);
    programRunner.run("debugfs", "-w", "-f", script.toString(), image.path().toString());
  }

  @Override
  public Map<String, byte[]> read(SparseImageReader image)
      throws IOException, InterruptedException {
    Path unpacked = Files.createTempDirectory(scratch, "files-");
    programRunner.run(
        "debugfs",
        "-R",
        "rdump /%s %s".formatted(directory, quoted(unpacked)),
        image.path().toString());
    Map<String, byte[]> files = new TreeMap<>();
    try (var paths = Files.newDirectoryStream(unpacked.resolve(directory))) {
      for (Path path : paths) files.put(path.getFileName().toString(), Files.readAllBytes(path));
    }
    return files;
  }

  private static String quoted(Path path) {
    return '"' + path.toString().replace("\"", "\"\"") + '"';
  }
}

package io.backstay.archive.guestfs;

import io.backstay.files.DirectoryListing;
import io.backstay.files.FileEntry;
import io.backstay.files.FileEntry.Kind;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.RefusedException;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads a file system that the appliance mounts.
 *
 * @param device its path in the appliance
 * @param subvolume the directory that counts as the root; empty for the whole file system
 */
record MountedFileSystem(
    Appliances.Slot slot, String device, String type, Optional<String> subvolume)
    implements FileSystemReader {
  static final Set<String> TYPES = Set.of("xfs", "btrfs", "ext2", "ext3", "ext4", "ntfs", "vfat");

  /**
   * The subvolumes at the top, where installers put them, and the one that is mounted by default.
   */
  private static final String SUBVOLUMES =
      """
      cd %s && find . -mindepth 1 -maxdepth 1 -type d -inum 256 -printf '%%f\\0' &&
      btrfs subvolume get-default . | sed -n 's/^ID [0-9 a-z]* level [0-9]* path //p' | tr '\\n' '\\0'\
      """;

  /** First the files that have several names, then an empty field, then the tar archive. */
  private static final String PACK =
      """
      cd %1$s || exit
      [ -d %2$s ] && find %2$s -type f -links +1 -printf '%%p\\0%%D:%%i\\0' 2>/dev/null
      printf '\\0'
      LC_ALL=C exec tar -c --format=posix --sparse --sparse-version=0.1 --hard-dereference --numeric-owner \\
        -b 128 --quoting-style=literal --no-unquote --anchored --no-wildcards %3$s %2$s\
      """;

  private static final int LINKED_MAX = 200_000;
  private static final int LINKED_CHARACTERS_MAX = 50 * LINKED_MAX;

  /** The second field of an error of tar. */
  private static final Pattern FAILED_NAME =
      Pattern.compile("^tar: (\\./.*?): ", Pattern.MULTILINE);

  static MountedFileSystem of(Appliances.Slot slot, Partition partition) {
    String number = partition.name().equals(Partition.WHOLE_DISK) ? "" : partition.name();
    return new MountedFileSystem(
        slot, Appliance.DISK + number, partition.type().orElse(""), Optional.empty());
  }

  MountedFileSystem in(String directory) {
    return new MountedFileSystem(slot, device, type, Optional.of(directory));
  }

  /** Empty if the file system cannot be mounted, which the attempt to read it will report. */
  List<String> subvolumes() throws RefusedException, IOException, InterruptedException {
    Appliance appliance = slot.get();
    try {
      String found =
          GuestPaths.decode(appliance.run(SUBVOLUMES.formatted(forScript(root(appliance)))));
      return Stream.of(found.split("\0"))
          .filter(name -> !name.isEmpty() && GuestPaths.isNormal(name))
          .distinct()
          .sorted()
          .toList();
    } catch (Appliance.ScriptException e) {
      return List.of();
    }
  }

  private String root(Appliance appliance) throws IOException, InterruptedException {
    return appliance.mount(device, type) + subvolume.map(name -> "/" + name).orElse("");
  }

  private static String forScript(String path) {
    return Appliance.quoted(Appliance.ROOT + path);
  }

  @Override
  public Optional<DirectoryListing> list(String path, int entriesMax)
      throws RefusedException, IOException, InterruptedException {
    Appliance appliance = slot.get();
    String root = root(appliance);
    // The appliance's kernel would resolve an absolute link against its own root.
    for (int slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1))
      if (!appliance.test("is-dir", root + "/" + path.substring(0, slash))) return Optional.empty();
    String full = root + "/" + path;
    boolean isDirectory = appliance.test("is-dir", full);
    if (!isDirectory && !appliance.test("is-file", full) && !appliance.test("is-symlink", full))
      return Optional.empty();
    String prefix =
        isDirectory && !path.isEmpty() ? path + "/" : path.substring(0, path.lastIndexOf('/') + 1);
    try (Appliance.Job job =
        appliance.start(
            "exec find %s -mindepth %d -maxdepth 1 -type d,f,l -printf '%%f\\0%%y\\0%%s\\0%%T@\\0%%l\\0'"
                .formatted(forScript(full), isDirectory ? 1 : 0))) {
      DirectoryListing entries = entries(job, prefix, entriesMax);
      UnprivilegedUser.Ended ended = job.await();
      if (ended.exit() != 0)
        throw new IOException("/%s cannot be listed: %s".formatted(path, ended.reason()));
      return Optional.of(entries);
    }
  }

  private static DirectoryListing entries(InputStream in, String prefix, int entriesMax)
      throws IOException {
    DirectoryListing entries = new DirectoryListing(entriesMax);
    for (String name; !(name = field(in)).isEmpty(); ) {
      Kind kind =
          switch (field(in)) {
            case "d" -> Kind.DIRECTORY;
            case "l" -> Kind.LINK;
            default -> Kind.FILE;
          };
      long size = TarStream.number(field(in));
      Optional<Instant> modified = TarStream.time(field(in));
      String link = field(in);
      entries.add(
          new FileEntry(
              prefix + name,
              kind,
              size,
              modified,
              Optional.of(link).filter(_ -> kind == Kind.LINK)));
    }
    return entries;
  }

  /** The text up to the next zero byte, cut off as soon as it is too long for a path. */
  private static String field(InputStream in) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (int b; (b = in.read()) > 0; )
      if (bytes.size() <= GuestPaths.CHARACTERS_MAX) bytes.write(b);
    return GuestPaths.decode(bytes.toByteArray());
  }

  @Override
  public Optional<String> link(String path)
      throws RefusedException, IOException, InterruptedException {
    Appliance appliance = slot.get();
    String full = root(appliance) + "/" + path;
    return appliance.test("is-symlink", full)
        ? Optional.of(appliance.query("readlink", full))
        : Optional.empty();
  }

  /**
   * tar replaces what it cannot read with zeroes, and tells so only at the end. The copy then
   * starts over without the files that tar complained about, and must succeed without any error.
   */
  @Override
  public Optional<String> copy(String path, FileSink sink)
      throws RefusedException, IOException, InterruptedException {
    List<String> skipped = new ArrayList<>();
    UnprivilegedUser.Ended first = attempt(path, List.of(), sink, skipped);
    if (first.exit() == 0) return skipped.stream().findFirst().map(GuestPaths::skipped);
    List<String> damaged =
        FAILED_NAME.matcher(first.errors()).results().map(name -> name.group(1)).toList();
    if (!damaged.isEmpty()) {
      sink.startOver();
      if (attempt(path, damaged, sink, skipped).exit() == 0) return Optional.of(first.reason());
    }
    throw new IOException("not all of /%s could be read: %s".formatted(path, first.reason()));
  }

  /**
   * @param skipped receives the first path that cannot be copied
   */
  private UnprivilegedUser.Ended attempt(
      String path, List<String> without, FileSink sink, List<String> skipped)
      throws RefusedException, IOException, InterruptedException {
    Appliance appliance = slot.get();
    String top = path.isEmpty() ? "." : "./" + path;
    String excluded =
        without.stream()
            .map(name -> Appliance.quoted("--exclude=" + name))
            .collect(Collectors.joining(" "));
    try (Appliance.Job job =
        appliance.start(
            PACK.formatted(forScript(root(appliance)), Appliance.quoted(top), excluded))) {
      try {
        new TarStream(job, top, inodes(job)).sendTo(sink).ifPresent(skipped::add);
      } catch (EOFException e) {
        throw new IOException(
            "the copy of /%s broke off: %s".formatted(path, job.await().reason()), e);
      }
      return job.await();
    }
  }

  /** By path. Files beyond the limits become separate copies. */
  private static Map<String, String> inodes(InputStream in) throws IOException {
    Map<String, String> inodes = new HashMap<>();
    long characters = 0;
    for (String path; !(path = field(in)).isEmpty(); ) {
      String inode = field(in);
      characters += path.length() + inode.length();
      if (inodes.size() < LINKED_MAX && characters < LINKED_CHARACTERS_MAX) inodes.put(path, inode);
    }
    return inodes;
  }
}

package io.backstay.archive.guestfs;

import io.backstay.files.DirectoryListing;
import io.backstay.files.FileEntry;
import io.backstay.files.FileEntry.Kind;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.BackstayException;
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

/** Reads a file system that the appliance mounts. */
final class ApplianceFileReader implements FileSystemReader {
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

  private final AppliancePool.Slot slot;
  private final String device;
  private final String type;
  private final Optional<String> subvolume;

  /**
   * @param device its path in the appliance
   * @param subvolume the directory that counts as the root; empty for the whole file system
   */
  ApplianceFileReader(
      AppliancePool.Slot slot, String device, String type, Optional<String> subvolume) {
    this.slot = slot;
    this.device = device;
    this.type = type;
    this.subvolume = subvolume;
  }

  String type() {
    return type;
  }

  static ApplianceFileReader of(AppliancePool.Slot slot, Partition partition) {
    String number = partition.name().equals(Partition.WHOLE_DISK) ? "" : partition.name();
    return new ApplianceFileReader(
        slot, GuestfsAppliance.DISK + number, partition.type().orElse(""), Optional.empty());
  }

  ApplianceFileReader withSubvolume(String directory) {
    return new ApplianceFileReader(slot, device, type, Optional.of(directory));
  }

  /** Empty if the file system cannot be mounted, which the attempt to read it will report. */
  List<String> subvolumes() throws BackstayException, IOException, InterruptedException {
    GuestfsAppliance appliance = slot.ensureStarted();
    try {
      String found =
          GuestPaths.decode(appliance.runScript(SUBVOLUMES.formatted(forScript(root(appliance)))));
      return Stream.of(found.split("\0"))
          .filter(name -> !name.isEmpty() && GuestPaths.isNormalized(name))
          .distinct()
          .sorted()
          .toList();
    } catch (GuestfsAppliance.ScriptException e) {
      return List.of();
    }
  }

  private String root(GuestfsAppliance appliance) throws IOException, InterruptedException {
    return appliance.mount(device, type) + subvolume.map(name -> "/" + name).orElse("");
  }

  private static String forScript(String path) {
    return GuestfsAppliance.shellQuote(GuestfsAppliance.ROOT + path);
  }

  @Override
  public Optional<DirectoryListing> list(String path, int entriesMax)
      throws BackstayException, IOException, InterruptedException {
    GuestfsAppliance appliance = slot.ensureStarted();
    String root = root(appliance);
    // The appliance's kernel would resolve an absolute link against its own root.
    for (int slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1))
      if (!appliance.testPath("is-dir", root + "/" + path.substring(0, slash)))
        return Optional.empty();
    String full = root + "/" + path;
    boolean isDirectory = appliance.testPath("is-dir", full);
    if (!isDirectory
        && !appliance.testPath("is-file", full)
        && !appliance.testPath("is-symlink", full)) return Optional.empty();
    String prefix =
        isDirectory && !path.isEmpty() ? path + "/" : path.substring(0, path.lastIndexOf('/') + 1);
    try (GuestfsAppliance.ScriptOutput scriptOutput =
        appliance.startScript(
            "exec find %s -mindepth %d -maxdepth 1 -type d,f,l -printf '%%f\\0%%y\\0%%s\\0%%T@\\0%%l\\0'"
                .formatted(forScript(full), isDirectory ? 1 : 0))) {
      DirectoryListing entries = entries(scriptOutput, prefix, entriesMax);
      ProcessSandbox.ExitStatus exitStatus = scriptOutput.awaitExit();
      if (exitStatus.code() != 0)
        throw new IOException("/%s cannot be listed: %s".formatted(path, exitStatus.reason()));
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
      long size = TarStreamReader.parseNumber(field(in));
      Optional<Instant> modified = TarStreamReader.parseTime(field(in));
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
  public Optional<String> readLink(String path)
      throws BackstayException, IOException, InterruptedException {
    GuestfsAppliance appliance = slot.ensureStarted();
    String full = root(appliance) + "/" + path;
    return appliance.testPath("is-symlink", full)
        ? Optional.of(appliance.runPathCommand("readlink", full))
        : Optional.empty();
  }

  /**
   * tar replaces what it cannot read with zeroes, and tells so only at the end. The copy then
   * starts over without the files that tar complained about, and must succeed without any error.
   */
  @Override
  public Optional<String> copyFileTree(String path, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    List<String> skipped = new ArrayList<>();
    ProcessSandbox.ExitStatus first = attempt(path, List.of(), sink, skipped);
    if (first.code() == 0) return skipped.stream().findFirst().map(GuestPaths::skippedMessage);
    List<String> damaged =
        FAILED_NAME.matcher(first.stderr()).results().map(name -> name.group(1)).toList();
    if (!damaged.isEmpty()) {
      sink.discardAllAndRestart();
      if (attempt(path, damaged, sink, skipped).code() == 0) return Optional.of(first.reason());
    }
    throw new IOException("not all of /%s could be read: %s".formatted(path, first.reason()));
  }

  /**
   * @param skipped receives the first path that cannot be copied
   */
  private ProcessSandbox.ExitStatus attempt(
      String path, List<String> without, FileSink sink, List<String> skipped)
      throws BackstayException, IOException, InterruptedException {
    GuestfsAppliance appliance = slot.ensureStarted();
    String top = path.isEmpty() ? "." : "./" + path;
    String excluded =
        without.stream()
            .map(name -> GuestfsAppliance.shellQuote("--exclude=" + name))
            .collect(Collectors.joining(" "));
    try (GuestfsAppliance.ScriptOutput scriptOutput =
        appliance.startScript(
            PACK.formatted(
                forScript(root(appliance)), GuestfsAppliance.shellQuote(top), excluded))) {
      try {
        new TarStreamReader(scriptOutput, top, inodes(scriptOutput))
            .sendTo(sink)
            .ifPresent(skipped::add);
      } catch (EOFException e) {
        throw new IOException(
            "the copy of /%s broke off: %s".formatted(path, scriptOutput.awaitExit().reason()), e);
      }
      return scriptOutput.awaitExit();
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

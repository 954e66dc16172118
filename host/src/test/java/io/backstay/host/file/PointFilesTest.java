package io.backstay.host.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.archive.files.FileSystems;
import io.backstay.archive.files.FileSystems.Found;
import io.backstay.client.file.Extraction;
import io.backstay.device.Tools;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.twin.Slow;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Rule V10: reads files of a disk with an ext4 and an NTFS partition, which is served over NBD. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class PointFilesTest {
  private static final int MIB = 1 << 20;
  private static final int DAMAGED = Boolean.getBoolean("backstay.long") ? 60 : 2;
  private static final long[] STARTS = {MIB, 33L * MIB, 65L * MIB};

  private final Tools tools = new Tools(System.getenv("PATH"));
  private Path directory;
  private Served served;
  private FileSystems.Disk files;

  @BeforeAll
  void serve(@TempDir Path given) throws Exception {
    for (String tool :
        List.of(
            "7zz", "nbdfuse", "nbdkit", "fusermount3", "sfdisk", "mkfs.ext4", "mkntfs", "ntfscp"))
      Assumptions.assumeTrue(tools.has(tool), tool);
    Assumptions.assumeTrue(Files.isWritable(Path.of("/dev/fuse")), "/dev/fuse");
    directory = given;
    Path root = directory.resolve("root");
    Files.createDirectories(root.resolve("etc/ssh"));
    Files.createDirectories(root.resolve("home/Grüße an alle"));
    Files.writeString(root.resolve("etc/fstab"), "UUID=1 / ext4\n");
    Files.write(root.resolve("etc/ssh/key"), new byte[300_000]);
    Files.createSymbolicLink(root.resolve("etc/link"), Path.of("/etc/fstab"));
    Path certificates = Files.createDirectories(root.resolve("usr/lib/certs"));
    Files.writeString(certificates.resolve("ca.crt"), "certificate");
    Files.createSymbolicLink(certificates.resolve("ca.pem"), Path.of("ca.crt"));
    for (String name : List.of("0.0", "x.0"))
      Files.createSymbolicLink(certificates.resolve(name), Path.of("ca.pem"));
    tools.run("mkfifo", certificates.resolve("pipe").toString());
    Files.createSymbolicLink(root.resolve("lib"), Path.of("usr/lib"));
    Files.createSymbolicLink(root.resolve("home/certs"), Path.of("/lib/../lib/certs"));
    Files.createSymbolicLink(root.resolve("loop"), Path.of("loop"));
    Path disk = image("disk", 100);
    tools.run(
        "sh",
        "-c",
        "printf 'label: gpt\\nsize=32M\\nsize=32M\\nsize=8M\\n' | %s -q %s"
            .formatted(tools.path("sfdisk"), disk));
    Path ext = image("ext", 32);
    tools.run("mkfs.ext4", "-q", "-d", root.toString(), ext.toString());
    Path ntfs = image("ntfs", 32);
    tools.run("mkntfs", "-F", "-Q", "-q", ntfs.toString());
    tools.run("ntfscp", ntfs.toString(), root.resolve("etc/fstab").toString(), "/boot.ini");
    copy(ext, disk, STARTS[0]);
    copy(ntfs, disk, STARTS[1]);
    served = new Served(disk);
    files = served.files;
  }

  @AfterAll
  void stop() throws IOException {
    if (served != null) served.close();
  }

  /** Serves a disk as an archive serves a point. */
  private final class Served implements AutoCloseable {
    final FileSystems.Disk files;
    private final Process server;

    Served(Path disk) throws Exception {
      Path socket = directory.resolve(disk.getFileName() + ".sock");
      server = tools.start("nbdkit", "-f", "-U", socket.toString(), "file", disk.toString());
      while (!Files.exists(socket) && server.isAlive()) Time.system().sleep(Duration.ofMillis(20));
      files =
          new GuestFileSystems(tools, Time.system(), "test").open("nbd+unix:///?socket=" + socket);
    }

    @Override
    public void close() throws IOException {
      files.close();
      server.destroy();
    }
  }

  private Path image(String name, int mebibytes) throws IOException {
    Path image = directory.resolve(name);
    try (FileChannel file =
        FileChannel.open(image, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      file.write(ByteBuffer.allocate(1), (long) mebibytes * MIB - 1);
    }
    return image;
  }

  private static void copy(Path from, Path to, long at) throws IOException {
    try (FileChannel source = FileChannel.open(from);
        FileChannel target = FileChannel.open(to, StandardOpenOption.WRITE)) {
      target.position(at);
      source.transferTo(0, source.size(), target);
    }
  }

  private static Extraction.Copied get(FileSystems.Disk from, String path, Path to)
      throws Exception {
    Found found = from.find(path, null);
    String name = path.substring(path.lastIndexOf('/') + 1);
    try (Extraction extraction = Extraction.to(to, name.isEmpty() ? "root" : name)) {
      return extraction.finish(from.copy(found.partition(), found.path(), extraction));
    }
  }

  private void assertRefused(RefusalCode code, String path, Integer partition) {
    assertThatThrownBy(() -> files.find(path, partition))
        .asInstanceOf(type(RefusedException.class))
        .satisfies(e -> assertThat(e.refusal().code()).isEqualTo(code));
  }

  @Test
  void partitionsAreListedWithTheirContents() {
    assertThat(files.partitions()).extracting(Partition::number).containsExactly(1, 2, 3);
    assertThat(files.partitions())
        .extracting(Partition::type)
        .containsExactly(Optional.of("ext4"), Optional.of("ntfs"), Optional.empty());
    assertThat(files.partitions().getFirst().offset()).isEqualTo(STARTS[0]);
  }

  @Test
  void aPathIsFoundInThePartitionThatHasIt() throws Exception {
    Found found = files.find("etc", null);
    assertThat(found.partition().number()).isEqualTo(1);
    assertThat(found.entries())
        .extracting(FileEntry::name)
        .containsExactlyInAnyOrder("fstab", "link", "ssh");
    FileEntry file = files.find("boot.ini", null).entries().getFirst();
    assertThat(file.sizeBytes()).isEqualTo(14);
    assertThat(file.modified()).isPresent();
    assertRefused(RefusalCode.NOT_FOUND, "etc/passwd", null);
    assertRefused(RefusalCode.BAD_INPUT, "", null);
    assertRefused(RefusalCode.UNSUPPORTED, "", 3);
  }

  @Test
  void filesAndDirectoriesAreRestoredUnchanged() throws Exception {
    Path to = directory.resolve("found/here");
    assertThat(get(files, "etc/fstab", to).problem()).isEmpty();
    assertThat(to.resolve("fstab")).hasContent("UUID=1 / ext4\n");
    Extraction.Copied etc = get(files, "etc", to);
    assertThat(etc.files()).isEqualTo(2);
    assertThat(etc.bytes()).isEqualTo(300_014);
    assertThat(Files.readSymbolicLink(to.resolve("etc/link"))).isEqualTo(Path.of("/etc/fstab"));
    assertThat(Files.getOwner(to.resolve("etc/ssh/key"))).isEqualTo(Files.getOwner(to));
    get(files, "home/Grüße an alle", to);
    assertThat(to.resolve("Grüße an alle")).isEmptyDirectory();
    assertThat(to.toFile().list()).containsExactlyInAnyOrder("fstab", "etc", "Grüße an alle");
  }

  @Test
  void linksToLinksAreCopiedAndLinksInPathsAreFollowed() throws Exception {
    Path to = directory.resolve("linked");

    assertThat(get(files, "lib/certs", to).problem()).isEmpty();
    get(files, "home/certs/ca.crt", to);

    for (String name : List.of("0.0", "x.0"))
      assertThat(Files.readSymbolicLink(to.resolve("certs").resolve(name)))
          .isEqualTo(Path.of("ca.pem"));
    assertThat(to.resolve("certs/pipe")).doesNotExist();
    assertThat(to.resolve("ca.crt")).hasContent("certificate");
    assertRefused(RefusalCode.NOT_FOUND, "loop/file", null);
  }

  /** Without the XFS log, the metadata can point to the blocks of another file. */
  @Slow
  @Test
  void aMountedXfsIsReadableOnlyIfItWasFrozen() throws Exception {
    String script =
        """
        mount -o loop "$1" "$2" && trap 'umount "$2"' EXIT && echo new >"$2/etc/fstab" && sync "$2/etc/fstab" &&
        : >"$2/$(printf 'two\\nlines')" && cp --sparse=always "$1" "$1.used" && fsfreeze -f "$2" && cp --sparse=always "$1" "$1.frozen" && fsfreeze -u "$2"
        """;
    Path disk = xfs("mounted");
    Path mount = Files.createDirectory(directory.resolve("mount"));
    Assumptions.assumeTrue(
        tools.succeeds("sh", "-c", script, "sh", disk.toString(), mount.toString()),
        "mounting XFS");

    try (Served used = new Served(directory.resolve("mounted.used"))) {
      assertThatThrownBy(() -> used.files.find("etc/fstab", null))
          .hasMessageContaining("must be replayed");
    }
    try (Served frozen = new Served(directory.resolve("mounted.frozen"))) {
      get(frozen.files, "etc/fstab", directory.resolve("from-frozen"));
      assertThat(directory.resolve("from-frozen/fstab")).hasContent("new\n");
      assertThat(get(frozen.files, "", directory.resolve("all")).problem())
          .as("a name with a line break")
          .isPresent();
    }
  }

  /** 7-Zip prints the contents without separators, so each file contains its own name. */
  @Test
  void hostileNamesAreCopiedWithTheRightContents() throws Exception {
    String script =
        """
        mkdir -p "$1/d" && cd "$1/d" && mkfifo pipe && ln -s /etc link &&
        for n in -x @x '*' 'a?' '<b>' ' a = b ' 'a\\\\b' 'cr\\rx' 'latin\\0351' '\\0356\\0276\\0200' 'x\\n\\nPath = y'; do
          n=$(printf %b "$n") && printf %s "$n" >"./$n"
        done
        """;
    Path tree = directory.resolve("hostile");
    Path disk = image("hostile.img", 8);
    tools.run("sh", "-c", script, "sh", tree.toString());
    tools.run("mkfs.ext4", "-q", "-d", tree.toString(), disk.toString());
    Path to = directory.resolve("from-hostile");
    try (Served one = new Served(disk)) {
      assertThat(get(one.files, "d", to).problem()).isEmpty();
      for (String name : List.of("-x", "@x", "*", " a = b ", "a\\b", "latin\uefe9"))
        assertThat(get(one.files, "d/" + name, to.resolve("single")).bytes())
            .as(name)
            .isEqualTo(GuestPaths.encode(name).length);
    }
    Files.move(to.resolve("d/x__Path = y"), to.resolve("d/x\n\nPath = y"));
    tools.run("diff", "-r", "--no-dereference", "-x", "pipe", tree + "/d", to + "/d");
  }

  @Test
  void aDamagedFileIsLeftOutAndDoesNotShiftTheOthers() throws Exception {
    Assumptions.assumeTrue(tools.has("debugfs"), "debugfs");
    Path disk = image("one-damaged", 32);
    copy(directory.resolve("ext"), disk, 0);
    tools.run("debugfs", "-w", "-R", "sif /etc/fstab block[0] 0", disk.toString());
    Path to = directory.resolve("rest");
    try (Served one = new Served(disk)) {
      assertThat(get(one.files, "", to).problem()).get().asString().contains("etc/fstab");
    }
    assertThat(to.resolve("root.incomplete/etc/fstab")).doesNotExist();
    assertThat(to.resolve("root.incomplete/usr/lib/certs/ca.crt")).hasContent("certificate");
  }

  @Test
  void nothingIsOverwritten() throws Exception {
    Path to = Files.createDirectory(directory.resolve("mine"));
    Files.writeString(to.resolve("fstab"), "mine");
    assertThatThrownBy(() -> get(files, "etc/fstab", to))
        .asInstanceOf(type(RefusedException.class))
        .satisfies(e -> assertThat(e.refusal().code()).isEqualTo(RefusalCode.ALREADY_EXISTS));
    assertThat(to.resolve("fstab")).hasContent("mine");
  }

  @Test
  void aDamagedFileSystemYieldsItsReadableFiles() throws Exception {
    Path damaged = image("damaged", 32);
    copy(directory.resolve("ext"), damaged, 0);
    try (FileChannel disk = FileChannel.open(damaged, StandardOpenOption.WRITE)) {
      disk.write(ByteBuffer.allocate(1024), 2048); // The position of the file system's tables.
    }
    try (Served one = new Served(damaged)) {
      Path to = directory.resolve("saved");
      get(one.files, "etc/fstab", to);
      assertThat(to.resolve("fstab")).hasContent("UUID=1 / ext4\n");
    }
  }

  /** Reading a hostile file system terminates, and reports what could not be read. */
  @Slow
  @ParameterizedTest
  @ValueSource(strings = {"ext", "ntfs", "xfs"})
  void damageNeverStopsTheReader(String type) throws Exception {
    Path whole = type.equals("xfs") ? xfs("whole-xfs") : directory.resolve(type);
    for (int seed = 0; seed < DAMAGED; seed++) {
      Random random = new Random(seed);
      Path damaged = directory.resolve("%s-damaged-%d".formatted(type, seed));
      tools.run("cp", "--sparse=always", whole.toString(), damaged.toString());
      try (FileChannel disk = FileChannel.open(damaged, StandardOpenOption.WRITE)) {
        for (int i = 0; i < 1 << random.nextInt(8); i++) {
          byte[] sector = new byte[512];
          random.nextBytes(sector);
          disk.write(ByteBuffer.wrap(sector), random.nextInt(4 * MIB / 512) * 512L);
        }
      }
      try (Served one = new Served(damaged)) {
        get(
            one.files,
            type.equals("ntfs") ? "boot.ini" : "etc",
            directory.resolve("from-%s-%d".formatted(type, seed)));
      } catch (RefusedException | IOException e) {
        assertThat(e).as("%s, seed %d", type, seed).hasMessageNotContaining("null");
      }
      Files.delete(damaged);
    }
  }

  @Test
  void xfsFilesAreRestored() throws Exception {
    Path disk = xfs("xfs");
    try (Served one = new Served(disk)) {
      assertThat(one.files.find("etc", null).entries())
          .extracting(FileEntry::name)
          .containsExactlyInAnyOrder("fstab", "key", "link");
      Path to = directory.resolve("from-xfs");
      Extraction.Copied etc = get(one.files, "etc", to);
      assertThat(etc.problem()).isEmpty();
      assertThat(etc.files()).isEqualTo(2);
      assertThat(to.resolve("etc/fstab")).hasContent("UUID=1 / ext4\n");
      assertThat(to.resolve("etc/key")).hasBinaryContent(new byte[300_000]);
      assertThat(Files.readSymbolicLink(to.resolve("etc/link"))).isEqualTo(Path.of("fstab"));
      assertThat(
              PosixFilePermissions.toString(Files.getPosixFilePermissions(to.resolve("etc/fstab"))))
          .isEqualTo("rw-r-----");
    }
  }

  private Path xfs(String name) throws IOException, InterruptedException {
    for (String tool : List.of("mkfs.xfs", "xfs_db")) Assumptions.assumeTrue(tools.has(tool), tool);
    Path disk = image(name, 400);
    Path proto =
        Files.writeString(
            directory.resolve("proto"),
            """
            /none
            0 0
            d--755 0 0
            etc d--755 0 0
            fstab ---640 0 0 %1$s/etc/fstab
            key ---600 0 0 %1$s/etc/ssh/key
            link l--777 0 0 fstab
            $
            $
            """
                .formatted(directory.resolve("root")));
    tools.run("mkfs.xfs", "-q", "-p", proto.toString(), disk.toString());
    return disk;
  }

  /** A guest's file system may attack the program that reads it. */
  @Test
  void programsThatReadAGuestsFilesAreUnprivileged() throws Exception {
    UnprivilegedUser user =
        UnprivilegedUser.of(tools, Files.createDirectory(directory.resolve("sandbox")), 0);
    Assumptions.assumeTrue(user.isAnotherUser(), "only root can give rights away");
    Path secret = Files.writeString(directory.resolve("secret"), "secret");
    StringBuilder read = new StringBuilder();
    UnprivilegedUser.Ended ended =
        user.run(read::append, "cat", secret.toAbsolutePath().toString());
    assertThat(ended.exit()).isNotZero();
    assertThat(read).isEmpty();
  }
}

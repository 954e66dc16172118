package io.backstay.archive.guestfs;

import static io.backstay.archive.guestfs.ServedDisk.extract;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.archive.files.FileSystemProvider;
import io.backstay.archive.files.FileSystemProvider.LookupResult;
import io.backstay.client.file.FileExtractor;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.Prerequisites;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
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
class PointFileBrowserIT {
  private static final int MIB = 1 << 20;
  private static final int DAMAGED = CaseSampler.isSoak() ? 60 : 2;
  private static final long[] STARTS = {MIB, 33L * MIB, 65L * MIB};

  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
  private Path directory;
  private ServedDisk served;
  private FileSystemProvider.GuestDisk files;

  @BeforeAll
  void serve(@TempDir Path given) throws Exception {
    Prerequisites.requirePrograms(
        "7zz", "nbdfuse", "nbdkit", "fusermount3", "sfdisk", "mkfs.ext4", "mkntfs", "ntfscp");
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
    Files.createLink(root.resolve("usr/lib/same.crt"), certificates.resolve("ca.crt"));
    programRunner.run(
        "touch", "-h", "-d", "@1000000000", certificates.resolve("ca.pem").toString());
    for (String name : List.of("0.0", "x.0"))
      Files.createSymbolicLink(certificates.resolve(name), Path.of("ca.pem"));
    programRunner.run("mkfifo", certificates.resolve("pipe").toString());
    Files.createSymbolicLink(root.resolve("lib"), Path.of("usr/lib"));
    Files.createSymbolicLink(root.resolve("home/certs"), Path.of("/lib/../lib/certs"));
    Files.createSymbolicLink(root.resolve("loop"), Path.of("loop"));
    Path disk = image("disk", 100);
    programRunner.run(
        "sh",
        "-c",
        "printf 'label: gpt\\nsize=32M\\nsize=32M\\nsize=8M\\n' | %s -q %s"
            .formatted(programRunner.resolveExecutable("sfdisk"), disk));
    Path ext = image("ext", 32);
    programRunner.run("mkfs.ext4", "-q", "-d", root.toString(), ext.toString());
    Path ntfs = image("ntfs", 32);
    programRunner.run("mkntfs", "-F", "-Q", "-q", ntfs.toString());
    programRunner.run("ntfscp", ntfs.toString(), root.resolve("etc/fstab").toString(), "/boot.ini");
    copy(ext, disk, STARTS[0]);
    copy(ntfs, disk, STARTS[1]);
    served = new ServedDisk(disk);
    files = served.files;
  }

  @AfterAll
  void stop() throws IOException {
    if (served != null) served.close();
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

  private FileSystemProvider withoutLibguestfs() throws IOException {
    Path bin = Files.createDirectory(directory.resolve("bin"));
    for (String name :
        List.of(
            "nbdfuse",
            "nbdkit",
            "fusermount3",
            "setpriv",
            "prlimit",
            "nice",
            "unshare",
            "partx",
            "7zz"))
      Files.createSymbolicLink(bin.resolve(name), Path.of(programRunner.resolveExecutable(name)));
    return new GuestFileSystemProvider(new ProgramRunner(bin.toString()), Env.system(), "test");
  }

  private void assertRefused(ErrorCode code, String path, String partition) {
    assertThatThrownBy(() -> files.resolvePath(path, partition, 1000))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(code));
  }

  @Test
  void partitionsAreListedWithTheirContents() {
    assertThat(files.partitions()).extracting(Partition::name).containsExactly("1", "2", "3");
    assertThat(files.partitions())
        .extracting(Partition::type)
        .containsExactly(Optional.of("ext4"), Optional.of("ntfs"), Optional.empty());
    assertThat(files.partitions().getFirst().sizeBytes()).isEqualTo(32 * MIB);
  }

  @Test
  void aPathIsFoundInThePartitionThatHasIt() throws Exception {
    LookupResult lookupResult = files.resolvePath("etc", null, 1000);
    assertThat(lookupResult.partition().name()).isEqualTo("1");
    assertThat(lookupResult.entries())
        .extracting(FileEntry::name)
        .containsExactlyInAnyOrder("fstab", "link", "ssh");
    FileEntry file = files.resolvePath("boot.ini", null, 1000).entries().getFirst();
    assertThat(file.sizeBytes()).isEqualTo(14);
    assertThat(file.modified()).isPresent();
    assertRefused(ErrorCode.NOT_FOUND, "etc/passwd", null);
    assertRefused(ErrorCode.BAD_INPUT, "", null);
    assertRefused(ErrorCode.UNSUPPORTED, "", "3");
  }

  @Test
  void filesAndDirectoriesAreRestoredUnchanged() throws Exception {
    Path to = directory.resolve("found/here");
    assertThat(extract(files, "etc/fstab", to).problem()).isEmpty();
    assertThat(to.resolve("fstab")).hasContent("UUID=1 / ext4\n");
    FileExtractor.CopyResult etc = extract(files, "etc", to);
    assertThat(etc.files()).isEqualTo(2);
    assertThat(etc.bytes()).isEqualTo(300_014);
    assertThat(Files.readSymbolicLink(to.resolve("etc/link"))).isEqualTo(Path.of("/etc/fstab"));
    assertThat(Files.getOwner(to.resolve("etc/ssh/key"))).isEqualTo(Files.getOwner(to));
    extract(files, "home/Grüße an alle", to);
    assertThat(to.resolve("Grüße an alle")).isEmptyDirectory();
    assertThat(to.toFile().list()).containsExactlyInAnyOrder("fstab", "etc", "Grüße an alle");
  }

  @Test
  void linksToLinksAreCopiedAndLinksInPathsAreFollowed() throws Exception {
    Path to = directory.resolve("linked");

    assertThat(extract(files, "lib/certs", to).problem()).isEmpty();
    extract(files, "home/certs/ca.crt", to);

    for (String name : List.of("0.0", "x.0"))
      assertThat(Files.readSymbolicLink(to.resolve("certs").resolve(name)))
          .isEqualTo(Path.of("ca.pem"));
    assertThat(to.resolve("certs/pipe")).doesNotExist();
    assertThat(to.resolve("ca.crt")).hasContent("certificate");
    assertRefused(ErrorCode.NOT_FOUND, "loop/file", null);
  }

  /** Rule V15. */
  @Test
  void hardLinksAndTheTimesOfLinksAreRestored() throws Exception {
    Path to = directory.resolve("hard");
    extract(files, "usr/lib", to);
    assertThat(Files.isSameFile(to.resolve("lib/same.crt"), to.resolve("lib/certs/ca.crt")))
        .isTrue();
    assertThat(to.resolve("lib/same.crt")).hasContent("certificate");
    assertThat(
            Files.getLastModifiedTime(to.resolve("lib/certs/ca.pem"), LinkOption.NOFOLLOW_LINKS)
                .toMillis())
        .isEqualTo(1_000_000_000_000L);
  }

  /** Rule V15. 7-Zip would return wrong bytes for some of these. */
  @Test
  void withoutLibguestfsTheErrorTellsHowToInstallIt() throws Exception {
    FileSystemProvider without = withoutLibguestfs();
    for (String feature : List.of("inline_data", "bigalloc", "encrypt")) {
      Path disk = image(feature, 32);
      programRunner.run("mkfs.ext4", "-q", "-O", feature, disk.toString());
      try (ServedDisk one = new ServedDisk(disk, without)) {
        assertThatThrownBy(() -> one.files.resolvePath("", null, 1000))
            .asInstanceOf(type(BackstayException.class))
            .satisfies(e -> assertThat(e.error().next()).contains("apt install guestfish"));
      }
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
    programRunner.run("sh", "-c", script, "sh", tree.toString());
    programRunner.run("mkfs.ext4", "-q", "-d", tree.toString(), disk.toString());
    Path to = directory.resolve("from-hostile");
    try (ServedDisk one = new ServedDisk(disk)) {
      assertThat(extract(one.files, "d", to).problem()).isEmpty();
      for (String name : List.of("-x", "@x", "*", " a = b ", "a\\b", "latin\uefe9"))
        assertThat(extract(one.files, "d/" + name, to.resolve("single")).bytes())
            .as(name)
            .isEqualTo(GuestPaths.encode(name).length);
    }
    Files.move(to.resolve("d/x__Path = y"), to.resolve("d/x\n\nPath = y"));
    programRunner.run("diff", "-r", "--no-dereference", "-x", "pipe", tree + "/d", to + "/d");
  }

  @Test
  void aDamagedFileIsLeftOutAndDoesNotShiftTheOthers() throws Exception {
    Prerequisites.requirePrograms("debugfs");
    Path disk = image("one-damaged", 32);
    copy(directory.resolve("ext"), disk, 0);
    programRunner.run("debugfs", "-w", "-R", "sif /etc/fstab block[0] 0", disk.toString());
    Path to = directory.resolve("rest");
    try (ServedDisk one = new ServedDisk(disk)) {
      assertThat(extract(one.files, "", to).problem()).get().asString().contains("etc/fstab");
    }
    assertThat(to.resolve("root.incomplete/etc/fstab")).doesNotExist();
    assertThat(to.resolve("root.incomplete/usr/lib/certs/ca.crt")).hasContent("certificate");
  }

  @Test
  void aDiskWithSectorsOf4096BytesIsRead() throws Exception {
    Path disk = image("4kn", 40);
    programRunner.run(
        "sh",
        "-c",
        "printf 'g\\nn\\n1\\n256\\n+32M\\nw\\n' | %s -b 4096 %s"
            .formatted(programRunner.resolveExecutable("fdisk"), disk));
    copy(directory.resolve("ext"), disk, MIB);
    Path to = directory.resolve("from-4kn");

    try (ServedDisk one = new ServedDisk(disk)) {
      extract(one.files, "etc/fstab", to);
    }

    assertThat(to.resolve("fstab")).hasContent("UUID=1 / ext4\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"deep", "holes"})
  void oneUsersFilesDoNotKeepTheOthersFromBeingCopied(String kind) throws Exception {
    Path disk = image(kind + ".img", 8);
    programRunner.run("mkfs.ext4", "-q", "-b", "4096", disk.toString());
    String name = "n".repeat(200);
    String commands =
        kind.equals("deep")
            ? "mkdir %1$s\ncd %1$s\n".formatted(name).repeat(25)
            : "write /dev/null %1$s\nsif %1$s size %2$d\n".formatted(name, 4L << 40);
    Path script =
        Files.writeString(
            directory.resolve(kind + ".commands"),
            "mkdir home\ncd home\n%scd /home\nwrite %s wanted\n"
                .formatted(commands, directory.resolve("root/etc/fstab")));
    programRunner.run("debugfs", "-w", "-f", script.toString(), disk.toString());
    Path to = directory.resolve("from-" + kind);

    try (ServedDisk one = new ServedDisk(disk)) {
      assertThat(extract(one.files, "home", to).problem())
          .get()
          .asString()
          .contains("skipped", "home/nnn");
    }

    assertThat(to.resolve("home.incomplete/wanted")).hasContent("UUID=1 / ext4\n");
    programRunner.run("rm", "-r", to.toString()); // Its absolute paths are too long for JUnit.
  }

  @Test
  void programsThatReadAGuestsFilesHaveLimitsAndNoNetwork() throws Exception {
    Assumptions.assumeTrue(
        programRunner.succeeds("unshare", "--net", "true"), "network namespaces");
    ProcessSandbox user =
        ProcessSandbox.of(programRunner, Files.createDirectory(directory.resolve("limited")), 1);
    List<String> lines = new ArrayList<>();

    user.run(lines::add, "sh", "-c", "readlink /proc/self/ns/net; ulimit -d; ulimit -t");

    assertThat(lines)
        .hasSize(3)
        .doesNotContain(
            "unlimited", Files.readSymbolicLink(Path.of("/proc/self/ns/net")).toString());
  }

  @Test
  void nothingIsOverwritten() throws Exception {
    Path to = Files.createDirectory(directory.resolve("mine"));
    Files.writeString(to.resolve("fstab"), "mine");
    assertThatThrownBy(() -> extract(files, "etc/fstab", to))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(ErrorCode.ALREADY_EXISTS));
    assertThat(to.resolve("fstab")).hasContent("mine");
  }

  @Test
  void aDamagedFileSystemYieldsItsReadableFiles() throws Exception {
    Path damaged = image("damaged", 32);
    copy(directory.resolve("ext"), damaged, 0);
    try (FileChannel disk = FileChannel.open(damaged, StandardOpenOption.WRITE)) {
      disk.write(ByteBuffer.allocate(1024), 2048); // The position of the file system's tables.
    }
    try (ServedDisk one = new ServedDisk(damaged)) {
      Path to = directory.resolve("saved");
      extract(one.files, "etc/fstab", to);
      assertThat(to.resolve("fstab")).hasContent("UUID=1 / ext4\n");
    }
  }

  /** Reading a hostile file system terminates, and reports what could not be read. */
  @ParameterizedTest
  @ValueSource(strings = {"ext", "ntfs"})
  void damageNeverStopsTheReader(String type) throws Exception {
    Path whole = directory.resolve(type);
    for (int seed = 0; seed < DAMAGED; seed++) {
      Random random = new Random(seed);
      Path damaged = directory.resolve("%s-damaged-%d".formatted(type, seed));
      programRunner.run("cp", "--sparse=always", whole.toString(), damaged.toString());
      try (FileChannel disk = FileChannel.open(damaged, StandardOpenOption.WRITE)) {
        for (int i = 0; i < 1 << random.nextInt(8); i++) {
          byte[] sector = new byte[512];
          random.nextBytes(sector);
          disk.write(ByteBuffer.wrap(sector), random.nextInt(4 * MIB / 512) * 512L);
        }
      }
      try (ServedDisk one = new ServedDisk(damaged)) {
        extract(
            one.files,
            type.equals("ntfs") ? "boot.ini" : "etc",
            directory.resolve("from-%s-%d".formatted(type, seed)));
      } catch (BackstayException | IOException e) {
        assertThat(e).as("%s, seed %d", type, seed).hasMessageNotContaining("null");
      }
      Files.delete(damaged);
    }
  }

  /** A guest's file system may attack the program that reads it. */
  @Test
  void programsThatReadAGuestsFilesAreUnprivileged() throws Exception {
    ProcessSandbox user =
        ProcessSandbox.of(programRunner, Files.createDirectory(directory.resolve("sandbox")), 0);
    Assumptions.assumeTrue(user.usesSeparateUser(), "only root can give rights away");
    Path secret = Files.writeString(directory.resolve("secret"), "secret");
    StringBuilder read = new StringBuilder();
    ProcessSandbox.ExitStatus exitStatus =
        user.run(read::append, "cat", secret.toAbsolutePath().toString());
    assertThat(exitStatus.code()).isNotZero();
    assertThat(read).isEmpty();
  }
}

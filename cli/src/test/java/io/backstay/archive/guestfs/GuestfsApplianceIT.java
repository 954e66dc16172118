package io.backstay.archive.guestfs;

import static io.backstay.archive.guestfs.ServedDisk.extract;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.backstay.archive.files.FileSystemProvider;
import io.backstay.client.file.FileExtractor;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Prerequisites;
import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rule V15: reads the disk of a Linux guest, which was copied while its file systems were mounted.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("vm")
class GuestfsApplianceIT {
  /** Names that are special to the shell, guestfish, find or tar. Each file contains its name. */
  private static final List<String> NAMES =
      List.of(
          "-x",
          "*",
          "it's \"so\"",
          "a\\b",
          "$(id)",
          "two\n!lines",
          "latin\uefe9",
          "Grüße",
          "n".repeat(200));

  private static final String TREE =
      """
      mkdir -p "$1/names" "$1/etc" "$1/usr/lib" "$1/data/empty" && cd "$1/names" &&
      for n in -x '*' "it's \\"so\\"" 'a\\\\b' '$(id)' 'two\\n!lines' 'latin\\0351' 'Gr\\0303\\0274\\0303\\0237e' $2; do
        n=$(printf %b "$n") && printf %s "$n" >"./$n"
      done &&
      cd .. && echo old >etc/fstab && echo guest >usr/lib/os-release && ln -s /usr/lib lib && ln -s loop loop &&
      ln -s / top && seq 900000 >data/large && ln data/large data/same && ln -s "../$2" data/link &&
      echo start >data/sparse && truncate -s 100G data/sparse && echo middle >>data/sparse && truncate -s 200G data/sparse &&
      chmod 640 data/large && chmod 710 data/empty && mkfifo data/pipe &&
      touch -h -d @1000000000.123456 data/* data && tar -cS --format=posix -f "$1.tar" .
      """;

  /** The last changes are only in the journals. The volume 'wide' continues on a second disk. */
  private static final String GUEST =
      """
      sparse live 1400M
      sparse second 40M
      run
      part-init /dev/sda gpt
      part-add /dev/sda p 2048 67583
      part-add /dev/sda p 67584 133119
      part-add /dev/sda p 133120 1157119
      part-add /dev/sda p 1157120 1566719
      part-add /dev/sda p 1566720 1632255
      mkfs vfat /dev/sda1
      mkfs ext4 /dev/sda2
      vgcreate vg "/dev/sda3 /dev/sdb"
      lvcreate root vg 320
      lvcreate small vg 16
      lvcreate-free wide vg 100
      mkfs xfs /dev/vg/root
      mkfs ext4 /dev/vg/small features:inline_data
      mkfs ext2 /dev/vg/wide
      mkfs btrfs /dev/sda4
      mount /dev/vg/root /
      tar-in tree.tar /
      mkdir /boot
      mkdir /small
      mkdir /btrfs
      mount /dev/sda2 /boot
      mount /dev/vg/small /small
      mount /dev/sda4 /btrfs
      btrfs-subvolume-create /btrfs/@home
      mkdir /btrfs/@home/anna
      write /btrfs/@home/anna/good intact
      fill-pattern DAMAGE-HERE 50000 /btrfs/@home/anna/bad
      fill 120 100 /small/inline
      sync
      write /etc/fstab.new new
      mv /etc/fstab.new /etc/fstab
      write /boot/grub.cfg menu
      debug sh "cd /sysroot; sync etc/fstab etc boot/grub.cfg boot"
      !cp --sparse=always live disk
      """;

  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
  private final FileSystemProvider fileSystems =
      new GuestFileSystemProvider(programRunner, Env.system(), "appliance", 1);
  private Path directory;
  private ServedDisk served;
  private FileSystemProvider.GuestDisk files;

  @BeforeAll
  void serve(@TempDir Path given) throws Exception {
    Prerequisites.requirePrograms(
        "guestfish", "mkfs.xfs", "7zz", "nbdfuse", "nbdkit", "fusermount3");
    assertTrue(Files.isWritable(Path.of("/dev/fuse")), "/dev/fuse");
    assertTrue(programRunner.succeeds("sh", "-c", "ls /boot/vmlinuz*"), "a kernel in /boot");
    directory = given;
    programRunner.run("sh", "-c", TREE, "sh", directory + "/tree", NAMES.getLast());
    Files.writeString(directory.resolve("guest"), GUEST);
    // Damages a file on partition 4, and formats partition 5 over old data.
    String script =
        """
        cd "$1" &&
        LIBGUESTFS_BACKEND=direct LIBGUESTFS_BACKEND_SETTINGS=force_tcg LIBGUESTFS_CACHEDIR=$1 guestfish -f guest &&
        at=$(dd if=disk bs=512 skip=1157120 count=409600 | grep -abo -m 1 DAMAGE-HERE | head -n 1 | cut -d : -f 1) &&
        printf x | dd of=disk bs=1 seek=$((1157120 * 512 + at + 20000)) conv=notrunc &&
        yes | head -c 32M >used && "$2" -q -E nodiscard,lazy_itable_init=1 used &&
        dd if=used of=disk bs=1M seek=765 conv=notrunc
        """;
    programRunner.run(
        "sh",
        "-c",
        script,
        "sh",
        directory.toString(),
        programRunner.resolveExecutable("mkfs.ext4"));
    served = new ServedDisk(directory.resolve("disk"), fileSystems);
    files = served.files;
  }

  @AfterAll
  void stop() throws IOException {
    if (served != null) served.close();
  }

  /** The QEMUs of this class. */
  private static List<ProcessHandle> vms() {
    return ProcessHandle.current()
        .descendants()
        .filter(handle ->
            handle
                .info()
                .commandLine()
                .orElse("")
                .matches(".*qemu-system.*backstay-files-appliance.*"))
        .toList();
  }

  private static void assertRefused(
      ErrorCode code, FileSystemProvider.GuestDisk disk, String path, String partition) {
    assertThatThrownBy(() -> disk.resolvePath(path, partition, 1000))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(code));
  }

  @Test
  @Order(1)
  void theJournalOfExt4IsReplayedWithoutAnAppliance(@TempDir Path to) throws Exception {
    FileSystemProvider.LookupResult lookupResult = files.resolvePath("grub.cfg", "2", 1000);
    try (FileExtractor extraction = FileExtractor.create(to, "grub.cfg")) {
      extraction.finish(
          files.copyFileTree(lookupResult.partition(), lookupResult.path(), extraction));
    }
    assertThat(to.resolve("grub.cfg")).hasContent("menu");
    assertThat(files.wasFileSystemRepaired(lookupResult.partition())).isFalse();
    assertThat(vms()).isEmpty();
  }

  @Test
  void theLogOfXfsOnLvmIsReplayed(@TempDir Path to) throws Exception {
    assertThat(extract(files, "etc/fstab", to).problem()).isEmpty();
    assertThat(to.resolve("fstab")).hasContent("new");
  }

  @Test
  void logicalVolumesAndSubvolumesAreListedAndCanBeChosen() throws Exception {
    assertThat(files.readablePartitions())
        .extracting(Partition::name)
        .containsExactlyInAnyOrder("1", "2", "4", "4:@home", "5", "vg/root", "vg/small");
    assertThat(files.resolvePath("", "4:@home", 1000).entries())
        .extracting(FileEntry::path)
        .containsExactly("anna");
    assertThat(files.resolvePath("etc", "vg/root", 1000).entries())
        .extracting(FileEntry::path)
        .containsExactly("etc/fstab");
    assertRefused(ErrorCode.NOT_FOUND, files, "etc", "vg/small");
  }

  @Test
  void aLogicalVolumeThatIsPartlyOnAnotherDiskIsNotRead() {
    assertRefused(ErrorCode.UNSUPPORTED, files, "", "vg/wide");
    assertThat(files.partitions())
        .filteredOn(partition -> partition.name().equals("vg/wide"))
        .extracting(Partition::type)
        .containsExactly(Optional.of("incomplete"));
  }

  @Test
  void ext4WithInlineDataIsRead(@TempDir Path to) throws Exception {
    extract(files, "inline", to);
    assertThat(to.resolve("inline")).hasContent("x".repeat(100));
  }

  @Test
  void anIntactExt4ThatSevenZipRejectsIsRead() throws Exception {
    FileSystemProvider.LookupResult lookupResult = files.resolvePath("", "5", 1000);
    assertThat(lookupResult.entries()).extracting(FileEntry::path).contains("lost+found");
    assertThat(files.wasFileSystemRepaired(lookupResult.partition())).isFalse();
  }

  @Test
  void linksHolesModesAndTimesAreRestored(@TempDir Path to) throws Exception {
    assertThat(extract(files, "data", to).problem()).isEmpty();
    String describe =
        "cd \"$1\" && find data ! -type p -printf '%p %M %T@ %l' \\( -type f -printf ' %n %s' -o -true \\) -printf '\\n' | sort";
    assertThat(programRunner.run("sh", "-c", describe, "sh", to.toString()))
        .contains("data/same -rw-r----- 1000000000.1234560000  2 ")
        .isEqualTo(programRunner.run("sh", "-c", describe, "sh", directory + "/tree"));
    assertThat(to.resolve("data/same"))
        .hasSameBinaryContentAs(directory.resolve("tree/data/large"));
    assertThat(Long.parseLong(programRunner.run("stat", "-c", "%b", to + "/data/sparse")))
        .isLessThan(1000);
    assertThat(programRunner.run("dd", "if=" + to + "/data/sparse", "bs=1", "skip=100G", "count=6"))
        .isEqualTo("middle");
  }

  @Test
  void linksInAPathStayInTheGuest(@TempDir Path to) throws Exception {
    extract(files, "top/lib/os-release", to);
    assertThat(to.resolve("os-release")).hasContent("guest");
    assertRefused(ErrorCode.NOT_FOUND, files, "top/script", "vg/root");
    assertRefused(ErrorCode.NOT_FOUND, files, "loop/file", "vg/root");
  }

  @Test
  void hostileNamesAreListedAndCopied(@TempDir Path to) throws Exception {
    FileSystemProvider.LookupResult lookupResult = files.resolvePath("names", "vg/root", 1000);
    assertThat(lookupResult.entries())
        .extracting(FileEntry::name)
        .containsExactlyInAnyOrderElementsOf(NAMES);
    extract(files, "names", to);
    programRunner.run("diff", "-r", directory + "/tree/names", to + "/names");
    for (String name : NAMES)
      assertThat(extract(files, "names/" + name, to).bytes())
          .as(name)
          .isEqualTo(GuestPaths.encode(name).length);
  }

  @Test
  void aFileWithAWrongChecksumIsLeftOut(@TempDir Path to) throws Exception {
    assertThat(extract(files, "anna", to).problem()).get().asString().contains("anna/bad");
    assertThat(to.resolve("anna.incomplete").toFile().list()).containsExactly("good");
    assertThatThrownBy(() -> extract(files, "anna/bad", to)).hasMessageContaining("anna/bad");
  }

  @Test
  void theApplianceIsUnprivileged() throws Exception {
    files.resolvePath("etc", "vg/root", 1000);
    assertThat(vms())
        .singleElement()
        .satisfies(qemu ->
            assertThat(Files.getAttribute(Path.of("/proc/" + qemu.pid()), "unix:uid"))
                .isNotEqualTo(0));
  }

  @Test
  @Order(Integer.MAX_VALUE) // Saves one start of the appliance.
  void anotherPointTakesThePlaceOfAnIdleApplianceButNotOfOneInUse() throws Exception {
    Partition root = files.resolvePath("data", "vg/root", 1000).partition();
    List<ProcessHandle> first = vms();
    programRunner.run("cp", "--sparse=always", directory + "/live", directory + "/other");
    List<ProcessHandle> second;
    try (ServedDisk other = new ServedDisk(directory.resolve("other"), fileSystems)) {
      FileSink leaving =
          new AbortingSink(() -> {
            assertRefused(ErrorCode.BUSY, other.files, "etc", null);
            assertThatCode(() -> files.resolvePath("etc", "vg/root", 1000))
                .doesNotThrowAnyException();
          });
      assertThatThrownBy(() -> files.copyFileTree(root, "data", leaving))
          .hasMessage("the reader has left");
      assertThat(vms()).isEqualTo(first);

      other.files.resolvePath("etc", "vg/root", 1000);
      second = vms();
      assertThat(second).hasSize(1).isNotEqualTo(first);
      first.getFirst().onExit().get();
    }
    second.getFirst().onExit().get();
  }

  /** guestfish gets this signal when its archive is killed. */
  @Test
  void qemuEndsWithGuestfishAndTheNextRequestStartsItAgain(@TempDir Path to) throws Exception {
    files.resolvePath("etc", "vg/root", 1000);
    ProcessHandle qemu = vms().getFirst();
    qemu.parent().orElseThrow().destroyForcibly();
    qemu.onExit().get();

    extract(files, "etc/fstab", to);
    assertThat(to.resolve("fstab")).hasContent("new");
  }

  /** Does something else in the middle of a copy, and then gives up. */
  private record AbortingSink(Runnable meanwhile) implements FileSink {
    @Override
    public void beginEntry(FileEntry entry, int mode) throws IOException {
      meanwhile.run();
      throw new IOException("the reader has left");
    }

    @Override
    public void write(ByteBuffer bytes) {}

    @Override
    public void writeZeroes(long lengthBytes) {}

    @Override
    public void discardAllAndRestart() {}
  }
}

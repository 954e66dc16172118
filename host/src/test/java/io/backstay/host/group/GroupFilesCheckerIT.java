package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.Signer;
import io.backstay.device.FileDirectory;
import io.backstay.fake.RecordFixtures;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Every small file in the directory of a group is restored if it is lost or damaged (rule P15). */
class GroupFilesCheckerIT {
  @TempDir private Path directory;
  private GroupLayout layout;
  private GroupConfigFile group;

  @BeforeEach
  void make() throws Exception {
    layout = new GroupLayout(directory);
    assertThat(new GroupFilesChecker(layout).brokenFiles()).isEmpty();
    group = setUp(GroupStartOptions.DEFAULT);
    for (String archive : List.of("a0", "a1"))
      Files.createDirectories(layout.serverDirectory(archive));
    new KitCopyStore(layout, Env.system()).updateIfDue();
  }

  private GroupConfigFile setUp(GroupStartOptions options) throws Exception {
    try (GroupSetup setup = new GroupSetup(layout, Env.system())) {
      return setup.createOrUpdateFiles(options);
    }
  }

  /** Administrators who give servers their own disks mount them first. */
  @Test
  void emptyDisksMountedForServersDoNotCountAsAGroup(@TempDir Path other) throws Exception {
    GroupLayout prepared = new GroupLayout(other);
    Path disk = Files.createDirectories(prepared.serverDirectory("a0"));
    Files.createDirectories(disk.resolve("lost+found"));
    assertThat(new GroupFilesChecker(prepared).brokenFiles()).isEmpty();
    Files.createFile(disk.resolve("identity"));
    assertThat(new GroupFilesChecker(prepared).brokenFiles()).containsExactly("group.json");
  }

  /** Restores files as 'up' does. */
  private void restore() throws Exception {
    new GroupFilesChecker(layout).restore(_ -> {});
    assertThat(setUp(GroupStartOptions.DEFAULT)).isEqualTo(group);
    assertThat(new GroupFilesChecker(layout).brokenFiles()).isEmpty();
  }

  private Map<String, String> content() throws IOException {
    Map<String, String> content = new TreeMap<>();
    for (String part : List.of("group.json", "ca", "certs", "configs", "operator"))
      try (Stream<Path> files = Files.walk(directory.resolve(part))) {
        for (Path file : files.filter(Files::isRegularFile).toList())
          if (!file.toString().endsWith(".damaged"))
            content.put(directory.relativize(file).toString(), Files.readString(file));
      }
    return content;
  }

  private static void damage(Path file, int how) throws IOException {
    byte[] content = Files.readAllBytes(file);
    switch (how) {
      case 0 -> Files.delete(file);
      case 1 -> Files.write(file, new byte[0]);
      case 2 -> Files.write(file, new byte[content.length]);
      default -> Files.write(file, java.util.Arrays.copyOf(content, content.length / 2));
    }
  }

  @Test
  void eachLostEmptyZeroedOrTruncatedFileIsRestoredFromTheArchives() throws Exception {
    Map<String, String> before = content();
    assertThat(before).hasSizeGreaterThan(20);
    for (String name : before.keySet())
      for (int how = 0; how < 4; how++) {
        damage(directory.resolve(name), how);
        assertThat(new GroupFilesChecker(layout).brokenFiles()).containsExactly(name);
        restore();
        assertThat(content()).as("%s, %d", name, how).isEqualTo(before);
      }
  }

  @Test
  void allFilesAreRestoredAtOnce() throws Exception {
    Map<String, String> before = content();
    for (String name : before.keySet()) Files.delete(directory.resolve(name));
    restore();
    assertThat(content()).isEqualTo(before);
  }

  @Test
  void certificatesAndConfigurationAreRegeneratedWithoutACopyButNeverTheAuthority()
      throws Exception {
    Files.delete(layout.serverDirectory("a0").resolve("recovery.kit"));
    String authority = Files.readString(layout.caDirectory().resolve("ca.crt"));
    for (String name : List.of("certs/a0.key", "certs/c0-signing.crt", "configs/s0.json")) {
      Files.delete(directory.resolve(name));
      restore();
    }
    for (String name : List.of("ca/ca.crt", "ca/ca.key", "group.json")) {
      Path file = directory.resolve(name);
      byte[] content = Files.readAllBytes(file);
      Files.delete(file);
      assertThatThrownBy(() -> new GroupFilesChecker(layout).restore(_ -> {}))
          .hasMessageContaining(name + " is missing or damaged");
      if (!name.equals("group.json"))
        assertThatThrownBy(() -> setUp(GroupStartOptions.DEFAULT)).isInstanceOf(IOException.class);
      Files.write(file, content);
    }
    assertThat(layout.caDirectory().resolve("ca.crt")).hasContent(authority);
  }

  /** Rule U11: an old kit cannot bring back a removed server. */
  @Test
  void filesRemovedSinceTheCopyDoNotCountAsMissing() throws Exception {
    GroupConfigFile larger = setUp(GroupStartOptions.DEFAULT.with(Role.ARCHIVE, 2));
    larger.withServerRemoved("a1").write(layout);
    for (String file :
        List.of("configs/a1.json", "certs/a1.crt", "certs/a1.key", "configs/a0.json"))
      Files.delete(directory.resolve(file));
    assertThat(new GroupFilesChecker(layout).missingRequiredFiles())
        .containsExactly("configs/a0.json");
  }

  /** Rule U11: this holds even if only an archive's disk and an old kit are left. */
  @Test
  void anOldKitDoesNotRestoreRemovedServersOrVolumes(@TempDir Path other) throws Exception {
    GroupConfigFile larger = setUp(GroupStartOptions.DEFAULT.with(Role.ARCHIVE, 2));
    know(layout.operatorDirectory(), 5, larger.servers(), "vol0", "old");
    RecoveryKit old = RecoveryKit.fromGroupDirectory(directory, Instant.now());
    know(layout.serverDirectory("a0"), 7, group.servers(), "vol0");
    for (String file : List.of("group.json", "ca", "certs", "configs", "operator"))
      Files.move(directory.resolve(file), other.resolve(file));

    RemovalsSinceKit since = RemovalsSinceKit.find(layout, old);
    assertThat(since.servers()).containsExactly("a1");
    assertThat(since.volumes()).containsExactly("old");
    since.applyTo(old).restore(directory);
    assertThat(GroupConfigFile.read(layout).servers()).isEqualTo(group.servers());
    assertThat(GroupConfigFile.read(layout).reservedServerNames()).contains("a1");
    assertThat(layout.certificatesDirectory().resolve("a1.crt")).doesNotExist();
    assertThat(new GroupFilesChecker(layout).brokenFiles()).isEmpty();
  }

  @Test
  void aKitNewerThanAllServersIsRestoredUnchanged() throws Exception {
    know(layout.operatorDirectory(), 7, group.servers(), "vol0");
    know(layout.serverDirectory("a0"), 5, List.of());
    RecoveryKit kit = RecoveryKit.fromGroupDirectory(directory, Instant.now());
    RemovalsSinceKit since = RemovalsSinceKit.find(layout, kit);
    assertThat(since.isKitNewest()).isTrue();
    assertThat(since.applyTo(kit)).isEqualTo(kit);
  }

  /** Writes a copy of the catalog's records. */
  private void know(Path place, long revision, List<ServerRecord> servers, String... volumes)
      throws IOException {
    List<SignedContent> records = new ArrayList<>();
    for (String volume : volumes) {
      Bytes record =
          Bytes.of(
              Cbor.write(
                  VolumeRecord.builder()
                      .version(1)
                      .volume(volume)
                      .kind(VolumeKind.PLAIN)
                      .sizeBytes(4096)
                      .device("/x")
                      .storage("s0")
                      .archives(List.of("a0"))
                      .primary("a0")
                      .build()));
      records.add(new SignedContent(record, record, record));
    }
    CatalogVersion mark = new CatalogVersion(new GroupHistory("0000000a", List.of()), revision);
    Reply.CatalogRecords known =
        RecordFixtures.catalogRecords(mark, group.group(), servers, records, List.of());
    Signer signer =
        Signer.load(
            layout.certificatesDirectory().resolve("c0-signing.key"),
            layout.certificatesDirectory().resolve("c0-signing.crt"));
    new CatalogCopy(
            Instant.now(), known.withProof(signer.sign(Cbor.write(CatalogDigest.of(known)))))
        .store(FileDirectory.openOrCreate(place));
  }

  @Test
  void aCertificateOfAnotherServerIsReplaced() throws Exception {
    for (String ending : List.of(".crt", ".key"))
      Files.write(
          layout.certificatesDirectory().resolve("a0" + ending),
          Files.readAllBytes(layout.certificatesDirectory().resolve("s0" + ending)));
    setUp(GroupStartOptions.DEFAULT);
    assertThat(Files.readString(layout.certificatesDirectory().resolve("a0.crt")))
        .isNotEqualTo(Files.readString(layout.certificatesDirectory().resolve("s0.crt")));
  }

  /** Rule N11: a proxy's user can write to certs/, and is given the files of its own servers. */
  @Test
  void aLinkInPlaceOfAKeyIsNeverRestoredAsItsTarget() throws Exception {
    Path key = layout.certificatesDirectory().resolve("p0.key");
    String own = Files.readString(key);
    Files.delete(key);
    Files.createSymbolicLink(key, layout.caDirectory().resolve("ca.key"));
    new KitCopyStore(layout, Env.system()).updateIfDue();
    assertThat(RecoveryKit.fromGroupDirectory(directory, Instant.now()).files())
        .doesNotContainKey("certs/p0.key");
    Files.delete(key);
    restore();
    assertThat(key).hasContent(own);
  }

  /** Rule N11: an attacker could replace the directory with a link before root restores the kit. */
  @Test
  void aDirectoryAmongTheCertificatesIsNotInTheKit() throws Exception {
    Path his = Files.createDirectory(layout.certificatesDirectory().resolve("his"));
    Files.writeString(his.resolve("job"), "* * * * * root id");
    assertThat(RecoveryKit.fromGroupDirectory(directory, Instant.now()).files())
        .doesNotContainKey("certs/his/job");
  }

  // ---- the copies at the archives

  private RecoveryKit at(String archive) throws Exception {
    return RecoveryKit.decrypt(
        Files.readAllBytes(layout.serverDirectory(archive).resolve("recovery.kit")),
        KitKey.read(directory).orElseThrow());
  }

  @Test
  void theCopiesAreKeptUpToDateWithTheSamePassphrase() throws Exception {
    char[] passphrase = "correct horse battery".toCharArray();
    KitKey.of(passphrase, Env.system().random()).write(directory);
    new KitCopyStore(layout, Env.system()).updateIfDue();
    assertThat(at("a0").files()).doesNotContainKey("configs/a1.json");
    assertThat(layout.serverDirectory("a0").resolve("earlier-recovery.kit")).exists();

    setUp(GroupStartOptions.DEFAULT.with(Role.ARCHIVE, 2));
    new KitCopyStore(layout, Env.system()).updateIfDue();
    for (String archive : List.of("a0", "a1"))
      assertThat(at(archive).files()).containsKey("configs/a1.json");
    byte[] kit = Files.readAllBytes(layout.serverDirectory("a1").resolve("recovery.kit"));
    assertThat(RecoveryKit.decrypt(kit, RecoveryKit.deriveKey(kit, passphrase)).groupId())
        .isEqualTo(group.group());
  }

  @Test
  void aDamagedFileIsNeverCopied() throws Exception {
    List<String> names = new ArrayList<>(content().keySet());
    damage(layout.caDirectory().resolve("ca.key"), 1);
    new KitCopyStore(layout, Env.system()).updateIfDue();
    assertThat(at("a0").files().get("ca/ca.key")).isNotEmpty();
    assertThat(at("a0").files().keySet()).containsExactlyInAnyOrderElementsOf(names);
  }
}

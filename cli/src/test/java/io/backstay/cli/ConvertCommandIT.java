package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.convert.OfflinePool;
import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ApplyProgress;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageEditor;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNoteFile;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.SectionDraft;
import io.backstay.archive.points.HistoryFixture;
import io.backstay.archive.points.TestImages;
import io.backstay.device.FileDirectory;
import io.backstay.device.IsalErasureCode;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.FileDamage;
import io.backstay.host.supervisor.DirectoryLock;
import io.backstay.model.ErasureScheme;
import io.backstay.model.Role;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.PoolMounts;
import io.backstay.pool.Pool;
import io.backstay.server.ServerConfig;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Rule X9: every point can be rebuilt from the output of {@code tool convert}. */
class ConvertCommandIT extends OfflineCli {
  private static final int SIZE = (2 << 20) + 512;
  private static final int GROWN = 3 << 20;

  private final DiffGenerator history = new DiffGenerator(new Random(1), SIZE / 512, 1, 0);
  private VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private Directory volume;

  @Test
  void everyPointIsRebuiltAndTheArchiveIsUnchanged() throws Exception {
    createArchive();
    // A starting archive would delete the first file, and rewrite the second.
    volume.child("diffs").writeAtomically("draft-9.tmp", new byte[1]);
    FileDamage.ONE_BIT.applyTo(volume, "metadata");
    Map<Path, String> before = archiveContents();
    JsonNode result = convert(0, "a0");
    assertThat(result.path("fromNotes").asBoolean()).isFalse();
    assertThat(archiveContents()).isEqualTo(before);
    assertThat(at("out").toFile().list())
        .containsExactlyInAnyOrder("diffs", "image-000000.raw", "order-0.tsv");
    assertThat(Files.readAllBytes(image())).isEqualTo(history.imageAt(1));
    assertThat(rebuildPoints()).containsExactly(2L, 3L, 4L, 5L);
  }

  /** Rule Z9. */
  @Test
  void bundledDiffsAreWrittenAsTheOriginalWdiffs() throws Exception {
    createArchive();
    DiffStore diffs = DiffStore.open(volume);
    Map<String, byte[]> originals = new HashMap<>();
    for (int i = 0; i < 2; i++) {
      history.write(i, 200, DiffRecord.Kind.NORMAL);
      DiffGenerator.GeneratedDiff small = history.cut();
      originals.put(DiffGenerator.store(diffs, small).diff().fileName(), small.wdiff());
    }
    diffs.bundleNext(2);
    assertThat(volume.child("diffs").list()).doesNotContainAnyElementsOf(originals.keySet());
    Map<Path, String> before = archiveContents();

    convert(0, "a0");

    assertThat(archiveContents()).isEqualTo(before);
    originals.forEach((name, bytes) -> assertThat(at("out/diffs/" + name)).hasBinaryContent(bytes));
    assertThat(rebuildPoints()).containsExactly(2L, 3L, 4L, 5L, 6L, 7L);
  }

  @Test
  void afterAnInterruptedApplyTheNoteGivesTheOldestPoint() throws Exception {
    createArchive();
    ImageRecord image = store.get("vol0").images().getFirst();
    ImageNoteFile.write(
        volume,
        image.withApplyProgress(
            Optional.of(new ApplyProgress(history.cut(4), GROWN, 3, 3, 0, GROWN))));
    ImageFiles files = ImageFiles.open(volume, image.ref().withSize(GROWN));
    try (ImageEditor editor = new ImageStore(Env.system()).openEditor("vol0", files);
        SectionDraft draft = editor.draft(0, ImageEditor.Layout.PATCH)) {
      draft.readVerified(2 << 20, ~0);
      draft.buffer(2 << 20).put(0, history.imageAt(4), 2 << 20, 1 << 20);
      draft.write(2 << 20);
      draft.install();
    }
    FileDamage.HALF.applyTo(volume, "metadata");
    FileDamage.MISSING.applyTo(volume, "metadata-copy");
    assertThat(execute(arguments("a0"))).as(err()).isZero();
    assertThat(out())
        .contains(
            "the notes of the images",
            "up to line 3, which gives point 4",
            "head -n 4 order-0.tsv");
    assertThat(image()).hasSize(GROWN);
    assertThat(rebuildPoints()).containsExactly(4L, 5L);
  }

  @Test
  void damagedBlocksAreNamedAndTheRestIsWritten() throws Exception {
    createArchive();
    byte[] section = volume.child("image-000000").read("000000");
    section[0] ^= 1;
    volume.child("image-000000").writeAtomically("000000", section);
    FileDamage.ONE_BIT.applyTo(volume.child("diffs"), wdiff(0));
    JsonNode damage = convert(9, "a0").path("damage");
    assertThat(damage.findValuesAsText("file"))
        .containsOnly("image-000000.raw", "diffs/" + wdiff(0));
    byte[] expected = history.imageAt(1).clone();
    for (int i = 0; i < damage.size() - 1; i++) {
      int offset = damage.get(i).path("offset").asInt();
      int length = damage.get(i).path("lengthBytes").asInt();
      assertThat(length).isBetween(1, 256 << 10);
      Arrays.fill(expected, offset, offset + length, (byte) 0);
    }
    assertThat(Files.readAllBytes(image())).isEqualTo(expected);
  }

  @Test
  void aMissingWdiffEndsTheChainAndIsReported() throws Exception {
    createArchive();
    volume.child("diffs").delete(wdiff(2));
    assertThat(convert(9, "a0").path("damage").toString()).contains("after gid 3 is missing");
    assertThat(rebuildPoints()).containsExactly(2L, 3L);
  }

  @Test
  void aRunningArchiveAndANonEmptyTargetAreRefused() throws Exception {
    createArchive();
    try (var _ = DirectoryLock.tryAcquire(at("a0/process.lock")).orElseThrow()) {
      assertThat(execute(arguments("a0"))).isEqualTo(7);
    }
    Files.createDirectories(at("out/mine"));
    assertThat(execute(arguments("a0"))).isEqualTo(4);
    assertThat(at("out").toFile().list()).containsExactly("mine");
  }

  @Test
  void aTargetThatIsLinkedIntoTheArchiveIsRefused() throws Exception {
    createArchive();
    Files.createSymbolicLink(at("out"), Files.createDirectory(at("a0/inside")));

    assertThat(execute(arguments("a0"))).isNotZero();
    assertThat(err()).contains("is inside the archive");
  }

  @Test
  void aPoolIsConvertedUnlessTooManyDisksAreMissing() throws Exception {
    List<String> paths = new ArrayList<>();
    for (int i = 0; i < 3; i++)
      paths.add(FileDirectory.openOrCreate(at(i + LinuxPoolMounts.FAKE_DISK)).description());
    var disks = new ServerConfig.PoolDisks(ErasureScheme.parse("2+1"), paths);
    var config =
        new ServerConfig(
            "g",
            "a0",
            Role.ARCHIVE,
            "n1",
            "a0:1",
            Optional.empty(),
            "",
            at("a0").toString(),
            "",
            "",
            "",
            List.of(),
            List.of(),
            Optional.empty(),
            ServerConfig.TransferLimits.DEFAULT,
            Optional.empty(),
            Optional.empty(),
            Optional.of(disks),
            Optional.empty());
    Files.write(at("a0.json"), Cbor.jsonMapper().writeValueAsBytes(config));
    PoolMounts mounts = new LinuxPoolMounts(new ProgramRunner("")).withFakeDisks();
    Pool.createOnBlankDisks(Pool.Definition.of(disks, "g", "a0"), mounts, Env.system());
    try (var pool =
        new OfflinePool(
            config,
            FileDirectory.openOrCreate(at("a0/archive")),
            mounts,
            IsalErasureCode.load(disks.scheme()),
            Env.system())) {
      createVolume(pool.awaitRoot());
    }
    Files.move(Path.of(paths.get(0)), at("lost0"));
    convert(0, "a0.json");
    assertThat(rebuildPoints()).containsExactly(2L, 3L, 4L, 5L);
    Files.move(Path.of(paths.get(1)), at("lost1"));
    assertThat(execute(arguments("a0.json"))).isNotZero();
    assertThat(err()).contains("too many disks are missing");
  }

  private void createArchive() throws Exception {
    createVolume(FileDirectory.openOrCreate(at("a0/archive")));
  }

  /** An image of gid 1, and diffs up to gid 5. The volume grows before gid 3. */
  private void createVolume(Directory root) throws Exception {
    store =
        new VolumeMetadataStore<>(root, ArchiveVolumeMetadata.class, ArchiveVolumeMetadata::empty);
    HistoryFixture.add(store, GROWN);
    volume = store.ensureVolumeDirectory("vol0");
    history.cuts(1, 40);
    TestImages.add(
        store,
        "vol0",
        new ImageCutInterval(history.session(), history.cut(1), history.cut(1)),
        SIZE,
        at ->
            Arrays.copyOfRange(history.imageAt(1), (int) at, (int) Math.min(at + (1 << 20), SIZE)));
    DiffStore diffs = DiffStore.open(volume);
    for (int gid = 2; gid <= 5; gid++) {
      if (gid == 3) history.grow(GROWN / 512);
      history.write(20);
      DiffGenerator.store(diffs, history.cut());
    }
  }

  /** Follows the order file, compares each point with the model, and returns their gids. */
  private List<Long> rebuildPoints() throws IOException {
    List<Long> gids = new ArrayList<>();
    for (String line : Files.readAllLines(at("out/order-0.tsv"))) {
      String[] fields = line.split("\t", -1);
      Files.write(image(), Arrays.copyOf(Files.readAllBytes(image()), Integer.parseInt(fields[2])));
      assertThat(
              execute("tool", "apply-wdiff", image().toString(), at("out/" + fields[0]).toString()))
          .as(err())
          .isZero();
      if (fields[1].equals("-")) continue;
      gids.add(Long.parseLong(fields[1]));
      assertThat(Files.readAllBytes(image())).isEqualTo(history.imageAt(gids.getLast()));
    }
    return gids;
  }

  private Map<Path, String> archiveContents() throws IOException {
    Map<Path, String> contents = new TreeMap<>();
    try (Stream<Path> all = Files.walk(at("a0"))) {
      for (Path path : all.toList())
        contents.put(path, Files.isDirectory(path) ? "" : Cbor.hash(Files.readAllBytes(path)));
    }
    return contents;
  }

  private String wdiff(int index) throws IOException {
    return DiffStore.open(volume).all().get(index).diff().fileName();
  }

  private JsonNode convert(int exit, String archive) throws IOException {
    return json(exit, "tool-convert", arguments(archive));
  }

  private String[] arguments(String archive) {
    return new String[] {
      "tool", "convert", at(archive).toString(), "vol0", "--to", at("out").toString()
    };
  }

  private Path image() {
    return at("out/image-000000.raw");
  }

  private Path at(String name) {
    return directory.resolve(name);
  }
}

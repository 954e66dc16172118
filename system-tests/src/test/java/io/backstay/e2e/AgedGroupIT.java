package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageRef;
import io.backstay.archive.points.AgedVolume;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Await;
import io.backstay.model.Cut;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffHeader;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Real servers with a small heap, whose archive has a long history (rules G1 to G4). */
@Execution(ExecutionMode.CONCURRENT)
@Tag("age")
class AgedGroupIT {
  private static final String VOLUME = "old";
  private static final int WEEK = 120_960;

  @TempDir private Path directory;
  @AutoClose private LiveGroup group;
  private AgedVolume aged;
  private long archive;
  private final Map<String, String> variables = new HashMap<>(Map.of("BACKSTAY_HEAP", "96m"));

  private void start(int points, long sizeBytes, String... options) throws Exception {
    group = launch(options);
    group.runChecked(
        "volume",
        "add",
        VOLUME,
        "--kind",
        "logged",
        "--size",
        Long.toString(sizeBytes),
        "--archive",
        "a0",
        "--cut-interval",
        "1h");
    group.runChecked("down", "--yes");
    aged = new AgedVolume(points, sizeBytes, Env.system().now());
    AgedVolumeGenerator.generate(group.directory(), VOLUME, aged);
    group = launch();
    archive = group.pid("a0");
    Await.slowlyUntil(
        "the index", () -> group.backstay("point", "list", VOLUME, "--last", "1").exitCode() == 0);
  }

  /** The group starts a hash backup automatically, because no archive receives the volume's log. */
  private void awaitProtected() {
    Await.slowlyUntil(
        "continuous backup",
        () ->
            group
                .runChecked("volume", "show", VOLUME)
                .at("/volume/protection")
                .asText()
                .equals("CONTINUOUS"));
  }

  private LiveGroup launch(String... options) throws Exception {
    return LiveGroup.create(directory.resolve("group"), variables, options);
  }

  /**
   * Without an index, this restore ran the archive out of memory. With 96 MiB that took two days of
   * points, so a smaller heap keeps the test short. The eight concurrent restores fill the
   * archive's caches, so any large allocation on the restore path would crash it.
   */
  @Test
  void aLongChainIsRestoredInASmallHeap() throws Exception {
    variables.put("BACKSTAY_HEAP", "52m");
    start(9000, 32 << 20);
    assertRestored(8500, "--at", aged.time(8500).plusSeconds(1).toString());
    assertThat(gids("--last", "20")).hasSize(20).contains(aged.lastGid());
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      List<Callable<Void>> restores = new ArrayList<>();
      for (long gid : LongStream.range(8400, 8408).toArray())
        restores.add(() -> {
          assertRestored(gid, "--gid", Long.toString(gid));
          return null;
        });
      for (Future<Void> restore : threads.invokeAll(restores)) restore.get();
    }
    assertArchiveDidNotCrash();
  }

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void theGeneratorWritesWhatServersWrite() throws Exception {
    start(100, 64 << 20);
    awaitProtected();
    long round = aged.lastGid();
    List<Long> cuts = new ArrayList<>();
    AgedVolumeGenerator.write(
        group, VOLUME, aged, new long[] {1, round}, (_, gid) -> cuts.add(gid));
    Await.until("the point", () -> gids("--last", "1").contains(cuts.getLast()));
    DiffSidecar real = sidecar(cuts.getLast());
    DiffSidecar generated = sidecar(round);
    assertThat(generated)
        .usingRecursiveComparison()
        .ignoringFields("session", "from", "to", "begin", "cuts", "checksums", "recordVersion")
        .isEqualTo(real);
    assertThat(shape(generated.endCut())).isEqualTo(shape(real.endCut()));
    assertThat(wdiffWithoutHeader(generated)).isEqualTo(wdiffWithoutHeader(real));
  }

  private static List<Object> shape(Cut cut) {
    return List.of(
        cut.firstWrite().isPresent(), cut.volumeBytes(), cut.clockSet(), cut.random().isPresent());
  }

  private Path diffs() {
    return group.directory().resolve("servers/a0/archive/volumes/" + VOLUME + "/diffs");
  }

  private Path file(String glob) throws IOException {
    try (DirectoryStream<Path> found = Files.newDirectoryStream(diffs(), glob)) {
      return found.iterator().next();
    }
  }

  private DiffSidecar sidecar(long gid) throws IOException {
    return DiffSidecar.decodeFile("sidecar", Files.readAllBytes(file("*-" + gid + ".side")));
  }

  /** The header is dropped because it identifies the log. */
  private byte[] wdiffWithoutHeader(DiffSidecar sidecar) throws IOException {
    byte[] bytes = Files.readAllBytes(file("*-" + sidecar.endCut().gid() + ".wdiff"));
    return Arrays.copyOfRange(bytes, DiffHeader.SIZE_BYTES, bytes.length);
  }

  @Test
  @Tag("soak")
  @Timeout(value = 120, unit = TimeUnit.MINUTES) // it shares two cores with other tests
  void everyJobWorksWithAWeekOfPoints() throws Exception {
    // Other tests turn off the optimising compiler, but these servers run long enough to need it.
    variables.put("BACKSTAY_JAVA_OPTS", "");
    start(WEEK, 256 << 20, "--archives", "2");
    awaitProtected();
    assertThat(gids()).hasSizeBetween(WEEK + 1, WEEK + 3).isSorted();
    assertThat(gids("--snapshots")).contains(5000L, 120_000L).hasSizeLessThan(30);
    assertRestored(aged.hashBackupGid(), "--gid", Long.toString(aged.hashBackupGid()));
    assertRestored(60_000, "--label", "label-60000");
    assertExported(77_777);
    group.runChecked("verify", VOLUME);

    // The second archive gets one point per 64 diffs, which keeps this test short.
    group.runChecked("replicate", VOLUME, "--to", "a1", "--merge");
    assertRestored(aged.lastGid(), "--archive", "a1");
    assertUploaded(5000, 120_000);
    healImage();
    group.runChecked("status");
    recoverLostVolume();

    group.runChecked("retention", "set", VOLUME, "--keep-within", "1d", "--keep-hourly", "48");
    group.runChecked("retention", "apply", VOLUME);
    List<Long> kept = gids();
    assertThat(kept).contains(5000L, 60_000L).hasSizeBetween(16_000, 17_500);
    assertRestored(60_000, "--gid", "60000");
    assertThat(group.backstay("apply", VOLUME, "--gid", "60000", "--yes").error().toString())
        .contains("locked");
    group.runChecked("apply", VOLUME, "--gid", "5000", "--yes");
    assertThat(gids().getFirst()).isEqualTo(5000);
    assertRestored(aged.lastGid(), "--gid", Long.toString(aged.lastGid()));
    assertArchiveDidNotCrash();
  }

  /**
   * Uploads the volume to a directory bucket, which receives only the snapshots and one point a
   * day. Then restores the given snapshots from the bucket alone, and compares every byte.
   */
  private void assertUploaded(long... snapshots) throws IOException {
    Path passphrase = group.addDirectoryBucket("usb", directory);
    group.runChecked("replicate", VOLUME, "--to", "usb");
    assertThat(gids("--archive", "usb")).hasSizeBetween(24, 45);
    for (long gid : snapshots) {
      Path file = directory.resolve("downloaded.img");
      group.runChecked(
          "bucket",
          "restore",
          directory.resolve("usb").toString(),
          VOLUME,
          "--gid",
          Long.toString(gid),
          "--to",
          file.toString(),
          "--passphrase-file",
          passphrase.toString());
      AgedVolumeGenerator.compare(file, gid);
      Files.delete(file);
    }
  }

  private void healImage() throws Exception {
    // A section's file starts with its first frame.
    long section = (long) aged.blocks(1)[0] * AgedVolume.BLOCK_BYTES / ImageRef.SECTION_BYTES;
    Path file = diffs().resolveSibling("image-000001").resolve(ImageFiles.sectionName(section));
    try (FileChannel image = FileChannel.open(file, StandardOpenOption.WRITE)) {
      image.write(ByteBuffer.wrap(new byte[] {1, 2, 3}), 0);
    }
    String gid = Long.toString(aged.secondImageGid() + 10);
    assertThat(group.backstay("verify", VOLUME, "--gid", gid).exitCode()).isNotZero();
    group.runChecked("repair", "start", VOLUME, "--archive", "a0", "--from", "a1");
    group.runChecked("verify", VOLUME, "--gid", gid);
  }

  private void recoverLostVolume() throws Exception {
    Path data = AgedVolumeGenerator.data(group.directory(), VOLUME);
    group.runChecked("volume", "stop", VOLUME, "--yes");
    Files.delete(data);
    group.killAndAwaitNext("s0");
    group.runChecked("recover", "run", "--yes");
    AgedVolumeGenerator.compare(data, aged.lastGid());
  }

  private void assertArchiveDidNotCrash() {
    assertThat(group.pid("a0")).as(() -> "the archive's pid" + group.logs()).isEqualTo(archive);
  }

  private List<Long> gids(String... options) {
    JsonNode points = group.runChecked(arguments(List.of("point", "list", VOLUME), options));
    return points.valueStream().map(point -> point.path("gid").asLong()).toList();
  }

  private void assertRestored(long gid, String... which) throws IOException {
    Path file = directory.resolve("restored-" + gid + ".img");
    group.runChecked(arguments(List.of("restore", VOLUME, "--to", file.toString()), which));
    AgedVolumeGenerator.compare(file, gid);
    Files.delete(file);
  }

  private void assertExported(long gid) throws Exception {
    JsonNode export = group.runChecked("export", "open", VOLUME, "--gid", Long.toString(gid));
    Path file = directory.resolve("exported.img");
    Process copy =
        new ProcessBuilder("nbdcopy", export.path("nbdUri").asText(), file.toString())
            .inheritIO()
            .start();
    assertThat(copy.waitFor()).isZero();
    AgedVolumeGenerator.compare(file, gid);
    group.runChecked("export", "close", VOLUME, export.path("name").asText());
  }

  private static String[] arguments(List<String> first, String... more) {
    return Stream.concat(first.stream(), Stream.of(more)).toArray(String[]::new);
  }
}

package io.backstay.archive.export;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.Await;
import io.backstay.fake.FileDamage;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.nbd.BlockingExportClient;
import io.backstay.nbd.ContentId;
import io.backstay.nbd.Export;
import io.backstay.nbd.ExportPublisher;
import io.backstay.nbd.MemoryEndpoint;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.server.CrashLoopBreaker;
import io.backstay.wire.Command;
import io.backstay.wire.ExportInfo;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Timeout(60)
class PointExportRegistryTest {
  private static final Command.OpenExport READ_ONLY =
      new Command.OpenExport("vol0", 7, "reading", false);
  private static final Command.OpenExport WRITABLE =
      new Command.OpenExport("vol0", 7, "writing", true);

  private final MemoryDisk disk = new MemoryDisk();
  private FakePointProvider archive = new FakePointProvider(disk);
  private MemoryEndpoint endpoint;
  private Env env = Env.system();
  private PointExportRegistry exports;

  @BeforeEach
  void start() throws IOException {
    endpoint = new MemoryEndpoint();
    start(endpoint);
  }

  private void start(ExportPublisher at) throws IOException {
    CrashLoopBreaker crashes = new CrashLoopBreaker(disk.directory("/state"), Env.system());
    crashes.load();
    exports =
        new PointExportRegistry(
            disk.directory("/state"),
            disk.devices(),
            disk.sharedMemoryStore(),
            env,
            at,
            crashes,
            archive,
            24);
    exports.recoverAtStartup();
  }

  private BlockingExportClient client(String name) {
    while (endpoint.export(name) == null) Thread.onSpinWait();
    return new BlockingExportClient(endpoint.export(name));
  }

  private List<String> names() {
    return exports.list(Optional.empty()).stream().map(ExportInfo::name).toList();
  }

  private List<String> ownDirectories() throws IOException {
    return disk.directory("/state/export-files").list();
  }

  private ErrorCode errorCode(Command.OpenExport wanted) {
    ErrorCode[] code = new ErrorCode[1];
    assertThatThrownBy(() -> exports.openExport(wanted))
        .isInstanceOfSatisfying(BackstayException.class, e -> code[0] = e.error().code());
    return code[0];
  }

  @Test
  void anOpenedPointIsServedAndHeldUntilItIsClosed() throws Exception {
    ExportInfo info = exports.openExport(READ_ONLY);
    assertThat(info.nbdUri()).contains("memory:reading");
    assertThat(info.error()).isEmpty();
    assertThat(client("reading").read(0, 4096)).isEqualTo(archive.point.bytes(0, 4096));
    assertThat(archive.holds()).hasToString("{hold-reading=7}");
    exports.close(new Command.CloseExport("vol0", "reading"));
    assertThat(endpoint.export("reading")).isNull();
    assertThat(archive.holds()).isEmpty();
    assertThat(names()).isEmpty();
    exports.close(new Command.CloseExport("vol0", "reading"));
  }

  @Test
  void writesSurviveARestartAndAreDeletedWhenTheExportIsClosed() throws Exception {
    exports.openExport(WRITABLE);
    exports.openExport(READ_ONLY);
    byte[] bytes = new byte[4096];
    Arrays.fill(bytes, (byte) 9);
    assertThat(client("writing").write(512, bytes, false)).isZero();
    disk.killProcess();
    start();
    assertThat(client("writing").read(512, 4096)).isEqualTo(bytes);
    assertThat(client("reading").read(512, 4096)).isEqualTo(archive.point.bytes(512, 4096));
    assertThat(exports.openExport(WRITABLE).nbdUri()).contains("memory:writing");
    exports.close(new Command.CloseExport("vol0", "writing"));
    assertThat(ownDirectories()).isEmpty();
    exports.openExport(WRITABLE);
    assertThat(client("writing").read(512, 4096)).isEqualTo(archive.point.bytes(512, 4096));
  }

  /** The holds on the points show which exports existed. */
  @ParameterizedTest
  @EnumSource(FileDamage.class)
  void aDamagedListOfExportsIsRebuilt(FileDamage damage) throws Exception {
    exports.openExport(WRITABLE);
    exports.openExport(READ_ONLY);
    byte[] bytes = new byte[4096];
    Arrays.fill(bytes, (byte) 9);
    assertThat(client("writing").write(512, bytes, false)).isZero();
    disk.killProcess();
    damage.applyTo(disk.directory("/state"), "exports");
    start();
    assertThat(client("writing").read(512, 4096)).isEqualTo(bytes);
    assertThat(client("reading").read(512, 4096)).isEqualTo(archive.point.bytes(512, 4096));
    exports.close(new Command.CloseExport("vol0", "writing"));
    assertThat(archive.holds()).hasToString("{hold-reading=7}");
  }

  /** Rule X10. */
  @Test
  void twoExportsOfOnePointAreIndependentAndEachHoldsIt() throws Exception {
    Command.OpenExport other = new Command.OpenExport("vol0", 7, "other", true);
    exports.openExport(WRITABLE);
    exports.openExport(other);
    byte[] bytes = new byte[4096];
    Arrays.fill(bytes, (byte) 9);
    assertThat(client("writing").write(0, bytes, false)).isZero();
    assertThat(client("other").read(0, 4096)).isEqualTo(archive.point.bytes(0, 4096));
    assertThat(archive.holds()).hasToString("{hold-other=7, hold-writing=7}");
    exports.close(new Command.CloseExport("vol0", "writing"));
    assertThat(archive.holds()).hasToString("{hold-other=7}");
    assertThat(client("other").read(0, 4096)).isEqualTo(archive.point.bytes(0, 4096));
  }

  @Test
  void aCleanShutdownMakesWritesDurable() throws Exception {
    exports.openExport(WRITABLE);
    assertThat(client("writing").write(0, new byte[8192], false)).isZero();
    exports.stop();
    assertThat(endpoint.export("writing")).isNull();
    disk.powerLoss(new Random(1));
    start();
    assertThat(client("writing").read(0, 8192)).isEqualTo(new byte[8192]);
  }

  @Test
  void namesAreUniqueAndARepeatedRequestReturnsTheSameExport() throws Exception {
    ExportInfo first = exports.openExport(READ_ONLY);
    assertThat(exports.openExport(READ_ONLY)).isEqualTo(first);
    assertThat(errorCode(new Command.OpenExport("vol0", 7, "reading", true)))
        .isEqualTo(ErrorCode.ALREADY_EXISTS);
    assertThat(errorCode(new Command.OpenExport("vol0", 8, "reading", false)))
        .isEqualTo(ErrorCode.ALREADY_EXISTS);
    assertThatThrownBy(() -> exports.close(new Command.CloseExport("vol1", "reading")))
        .isInstanceOf(BackstayException.class);
    assertThat(names()).containsExactly("reading");
  }

  @Test
  void exportingAMissingPointLeavesNothingBehind() throws Exception {
    assertThat(errorCode(new Command.OpenExport("vol0", 8, "x", true)))
        .isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(names()).isEmpty();
    assertThat(ownDirectories()).isEmpty();
  }

  @Test
  void theNumberOfOpenExportsIsLimited() throws Exception {
    for (int i = 0; i < PointExportRegistry.EXPORTS_MAX; i++)
      exports.openExport(new Command.OpenExport("vol0", 7, "x" + i, false));
    assertThat(errorCode(READ_ONLY)).isEqualTo(ErrorCode.WRONG_STATE);
    exports.close(new Command.CloseExport("vol0", "x3"));
    exports.openExport(READ_ONLY);
  }

  @Test
  void onlyTheVolumesExportsAreListed() throws Exception {
    exports.openExport(READ_ONLY);
    assertThat(exports.list(Optional.of("vol0"))).hasSize(1);
    assertThat(exports.list(Optional.of("vol1"))).isEmpty();
  }

  @Test
  void anExportThatCannotBeServedReportsTheReasonAndIsRetriedOnRequest() throws Exception {
    exports.openExport(READ_ONLY);
    disk.killProcess();
    archive.damaged = true;
    start();
    while (exports.list(Optional.empty()).getFirst().error().isEmpty()) Thread.onSpinWait();
    assertThat(exports.list(Optional.empty()).getFirst().error().get()).contains("damaged");
    assertThatThrownBy(() -> exports.openExport(READ_ONLY)).isInstanceOf(IOException.class);
    archive.damaged = false;
    assertThat(exports.openExport(READ_ONLY).error()).isEmpty();
    assertThat(client("reading").read(0, 512)).isEqualTo(archive.point.bytes(0, 512));
  }

  @Test
  void anExportIsServedAgainAsSoonAsItsPointIsReadable() throws Exception {
    exports.openExport(READ_ONLY);
    disk.killProcess();
    archive.damaged = true;
    start();
    Await.until("the first attempt fails", () -> exports.findProblemForVolume("vol0").isPresent());

    archive.damaged = false;

    Await.until("the export is served", () -> exports.findProblemForVolume("vol0").isEmpty());
    assertThat(client("reading").read(0, 512)).isEqualTo(archive.point.bytes(0, 512));
  }

  @Test
  void anExportThatKeepsCrashingItsArchiveIsDelayedAndCanBeClosed() throws Exception {
    exports.openExport(READ_ONLY);
    exports.openExport(WRITABLE);
    exports.close(new Command.CloseExport("vol0", "writing"));
    archive.deadly = true;
    for (int deaths = 0; deaths < 2; deaths++) {
      disk.killProcess();
      Directory before = disk.directory("/state");
      start();
      awaitDeath(before);
    }
    start();
    assertThat(exports.list(Optional.empty()).getFirst().error().orElseThrow())
        .contains("crashed 3 times", "the next attempt is at");
    assertThat(exports.findProblemForVolume("vol0").orElseThrow().found())
        .startsWith("its export reading: ");
    exports.close(new Command.CloseExport("vol0", "reading"));
    assertThat(names()).isEmpty();
    assertThat(exports.findProblemForVolume("vol0")).isEmpty();
  }

  private static void awaitDeath(Directory ofProcess) throws IOException {
    while (true) {
      try {
        ofProcess.list();
        Thread.onSpinWait();
      } catch (ProcessDiedError died) {
        return;
      }
    }
  }

  @Test
  void anExportThatFailedToCloseDoesNotKeepTheOthersFromStarting() throws Exception {
    exports.openExport(READ_ONLY);
    exports.openExport(WRITABLE);
    archive.releases = false;
    assertThatThrownBy(() -> exports.close(new Command.CloseExport("vol0", "writing")))
        .isInstanceOf(IOException.class);
    disk.killProcess();
    start();
    assertThat(client("reading").read(0, 512)).isEqualTo(archive.point.bytes(0, 512));
    assertThat(exports.findProblemForVolume("vol0").orElseThrow().found())
        .contains("writing", "retry closing it");
    archive.releases = true;
    exports.close(new Command.CloseExport("vol0", "writing"));
    assertThat(names()).containsExactly("reading");
  }

  @Test
  void anExportThatFailsToOpenLeavesNothingBehind() throws Exception {
    start(
        new ExportPublisher() {
          @Override
          public String open(Export export, Optional<ContentId> contentId) throws IOException {
            throw new IOException("no such door");
          }

          @Override
          public void close(String volume) {}

          @Override
          public List<String> clientDescriptions(String volume) {
            return List.of();
          }
        });
    assertThatThrownBy(() -> exports.openExport(WRITABLE)).hasMessageContaining("no such door");
    assertThat(names()).isEmpty();
    assertThat(archive.holds()).isEmpty();
    assertThat(ownDirectories()).isEmpty();
  }

  @Test
  void anOpenExportIsStillServedAfterAPowerLoss() throws Exception {
    exports.openExport(WRITABLE);
    disk.powerLoss(new Random(2));
    start();
    assertThat(client("writing").read(0, 512)).isEqualTo(archive.point.bytes(0, 512));
    assertThat(archive.holds()).hasToString("{hold-writing=7}");
  }

  /** Rule X10: there is no hold without an export, and no export without a hold. */
  @Test
  void aCrashBeforeAnyDiskOperationLeavesAnOpenExportOrNothing() throws Exception {
    for (boolean power : new boolean[] {false, true}) {
      int operations = opensAndCloses(Integer.MAX_VALUE, power);
      for (int at = 1; at <= operations; at++) opensAndCloses(at, power);
    }
  }

  private int opensAndCloses(int crashAt, boolean power) throws Exception {
    Random random = new Random(crashAt);
    disk.directory("/").delete("state");
    start();
    AtomicInteger operations = new AtomicInteger();
    disk.beforeEachOperation(operation -> {
      if (operations.incrementAndGet() != crashAt) return;
      if (power) disk.powerLoss(random);
      else disk.killProcess();
    });
    try {
      exports.openExport(WRITABLE);
      exports.close(new Command.CloseExport("vol0", "writing"));
    } catch (ProcessDiedError died) {
      // the intended crash
    }
    int count = operations.get();
    disk.beforeEachOperation(operation -> {});
    if (power) disk.powerLoss(random);
    else disk.killProcess();
    start();
    String what = "crash before operation " + crashAt + ", power " + power;
    if (names().isEmpty()) {
      assertThat(archive.holds()).as(what).isEmpty();
      assertThat(ownDirectories()).as(what).isEmpty();
    } else {
      assertThat(archive.holds()).as(what).hasToString("{hold-writing=7}");
      assertThat(client("writing").read(0, 512)).isEqualTo(archive.point.bytes(0, 512));
    }
    exports.stop();
    return count;
  }

  @Test
  void aTemporaryExportDoesNotSurviveARestart() throws Exception {
    start();
    exports.openExport(READ_ONLY);
    assertThat(exports.isServed(exports.openTemporary("vol0", 7).name())).isTrue();

    disk.killProcess();
    start();

    assertThat(names()).containsExactly("reading");
    assertThat(archive.holds()).hasToString("{hold-reading=7}");
  }
}

package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static io.backstay.roles.InMemoryGroup.SOURCE;
import static io.backstay.roles.InMemoryGroup.WORKER;
import static io.backstay.roles.InMemoryGroup.grant;
import static io.backstay.roles.InMemoryGroup.read;
import static io.backstay.roles.InMemoryGroup.restoreWork;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.SourceIdentity;
import io.backstay.server.PathClaim;
import io.backstay.server.PathClaimRegistry;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Rules K9 and K10, at the servers. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ExclusivePathClaimTest {
  private static final int SIZE = 3 * MIB;
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();
  private byte[] content;

  @BeforeEach
  void addVolume() throws Exception {
    group.start();
    content = group.addVolume(SIZE, 7);
    group.backUp("r1/backup", 2);
  }

  private static VolumeRecord logged(String volume, String data, String log) {
    return VolumeRecord.builder()
        .version(1)
        .volume(volume)
        .kind(VolumeKind.LOGGED)
        .sizeBytes(SIZE)
        .device(data)
        .storage("s0")
        .archives(List.of("a0"))
        .primary("a0")
        .log(
            Optional.of(
                new WriteLogConfig(
                    log, 16L << 20, 1 << 20, LogFullPolicy.BLOCK, WriteLogConfig.CUT_SECONDS)))
        .build();
  }

  private ErrorInfo refused(String volume, VolumeRecord record) {
    return refused(() ->
        group.storage.service.handle(
            WORKER,
            new Command.StartOperation("add/" + volume, volume, 1, InMemoryGroup.addWork(record))));
  }

  private static ErrorInfo refused(org.assertj.core.api.ThrowableAssert.ThrowingCallable what) {
    ErrorInfo[] error = new ErrorInfo[1];
    assertThatThrownBy(what)
        .isInstanceOfSatisfying(BackstayException.class, e -> error[0] = e.error());
    return error[0];
  }

  private OperationReport restored(String operation, String to, Work.OverwriteMode overwrite)
      throws Exception {
    Work.RestoreReceiver receiver = new Work.RestoreReceiver("s0", group.storage.address);
    group.archive.start(
        operation,
        0,
        restoreWork(
            0, to, Optional.of(receiver), overwrite, Optional.of(grant("restore", to, operation))));
    return group.archive.await(operation);
  }

  @Test
  void twoVolumesNeverShareADevice() {
    ErrorInfo error = refused("vol1", logged("vol1", SOURCE, "/log1"));
    assertThat(error.code()).isEqualTo(ErrorCode.IN_USE);
    assertThat(error.message()).contains(SOURCE, "the source of volume vol0");
    assertThat(refused("vol2", logged("vol2", "/new", SOURCE)).code())
        .as("also not as a log")
        .isEqualTo(ErrorCode.IN_USE);
  }

  /** Regression test: this was retried forever. */
  @Test
  void aVolumeFarLargerThanTheDiskIsRefusedImmediately() throws Exception {
    group.storage.disk.capacity(1L << 30);
    Reply.DefaultPaths own =
        (Reply.DefaultPaths)
            group.storage.service.handle(WORKER, new Command.FindDefaultPaths("big"));
    VolumeRecord big = logged("big", own.data(), own.log()).withSize(100L << 40);
    assertThat(refused("big", big).code()).isEqualTo(ErrorCode.TOO_SMALL);
  }

  @Test
  void anEntryRemovedByAnotherServerDuringAReadIsNotAnError() throws Exception {
    MemoryDisk disk = group.storage.disk;
    Directory host = disk.directory("/machine");
    host.writeAtomically("gone", new byte[1]);
    disk.beforeEachOperation(operation -> {
      try {
        if (operation.equals("read /machine/gone")) host.delete("gone");
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
    PathClaimRegistry.requireUnused("/target", host, disk.devices());
    assertThat(host.exists("gone")).isFalse();
  }

  @Test
  void anEntryInAnOlderFormatIsRefusedUntilItsServerIsDeleted() throws Exception {
    MemoryDisk disk = group.storage.disk;
    Directory host = disk.directory("/machine");
    String entry = "backstay-metadata 1 crc32c=00000000 bytes=28\n{\"marker\":\"/old/uses-paths\"}";
    host.writeAtomically("old", entry.getBytes(StandardCharsets.UTF_8));
    disk.directory("/old").openForAppend("uses-paths").close();
    assertThatThrownBy(() -> PathClaimRegistry.requireUnused("/target", host, disk.devices()))
        .hasMessageContaining("another release")
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().next()).contains("upgrade"));

    disk.directory("/old").delete("uses-paths");
    PathClaimRegistry.requireUnused("/target", host, disk.devices());
  }

  /** Rule N11: root and the user of the other servers share one list. */
  @Test
  void aPathOfAnotherUsersServerCountsAsInUse() throws Exception {
    MemoryDisk disk = group.storage.disk;
    new PathClaimRegistry(
            disk.directory("/machine").child(PathClaimRegistry.OTHER_USER),
            disk.devices(),
            FakeServerContexts.config(new Peer("g", "a1", Role.ARCHIVE), "n0", "", List.of()),
            disk.directory("/other"),
            List.of())
        .claim(new PathClaim(PathClaim.PathUsage.TARGET, "vol9", "/target"));
    assertThat(refused("vol1", logged("vol1", "/target", "/log1")).code())
        .isEqualTo(ErrorCode.IN_USE);
  }

  /**
   * The device may be used by a mount, a volume group or a virtual machine, which do not register
   * with Backstay.
   */
  @Test
  void aMountedDeviceIsRefusedAsDataDeviceOrLog() throws Exception {
    group.storage.disk.addBlockDevice("/dev/data", SIZE);
    group.storage.disk.addBlockDevice("/dev/log", 32 * MIB);
    group.storage.disk.addBlockDevice("/dev/free", SIZE);
    try (BlockDevice mounted = group.storage.disk.devices().openWritable("/dev/data");
        BlockDevice alsoMounted = group.storage.disk.devices().openWritable("/dev/log")) {
      for (VolumeRecord record :
          List.of(logged("vol3", "/dev/data", "/log3"), logged("vol4", "/dev/free", "/dev/log"))) {
        String volume = record.volume();
        String operation = "add/" + volume;
        group.storage.service.handle(
            WORKER,
            new Command.StartOperation(operation, volume, 1, InMemoryGroup.addWork(record)));
        Command watch = new Command.WatchOperation(operation, volume);
        OperationReport report = report(watch);
        while (report.isRunning()) report = report(watch);
        assertThat(InMemoryGroup.errorCode(report)).as(volume).isEqualTo(ErrorCode.IN_USE);
      }
      assertThat(mounted.nextDataOffset(0)).as("untouched").isEqualTo(SIZE);
      assertThat(alsoMounted.nextDataOffset(0)).as("untouched").isEqualTo(32 * MIB);
    }
    VolumeRecord free = logged("vol5", "/dev/data", "/log5");
    group.storage.service.handle(
        WORKER, new Command.StartOperation("add/vol5", "vol5", 1, InMemoryGroup.addWork(free)));
  }

  private OperationReport report(Command watch) throws Exception {
    return ((Reply.Operation) group.storage.service.handle(WORKER, watch)).report();
  }

  @Test
  void aSecondSourceOfTheSameFileIsRefusedAfterARestartToo() throws Exception {
    VolumeRecord again =
        VolumeRecord.builder()
            .version(1)
            .volume("vol1")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(SIZE)
            .device(SOURCE)
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build();
    assertThat(refused("vol1", again).code()).isEqualTo(ErrorCode.IN_USE);
    group.storage.killAndRestart();
    assertThat(refused("vol1", again).code()).isEqualTo(ErrorCode.IN_USE);
  }

  /** The only allowed pair in the table. */
  @Test
  void aPlainVolumeIsRestoredOntoItsOwnSourceIfItsAdministratorSaysSo() throws Exception {
    group.rewriteSource(SIZE, 8);
    assertThat(restored("r2/restore", SOURCE, Work.OverwriteMode.OVERWRITE).state())
        .isEqualTo(State.DONE);
    assertThat(read(group.storage.disk, SOURCE)).isEqualTo(content);
    group.backUp("r3/backup", 3);
  }

  @Test
  void nothingIsRestoredOntoAFileOfAnotherVolumeOrOfAServer() throws Exception {
    Reply.DefaultPaths own = group.defaultPaths();
    OperationReport onto = restored("r2/restore", own.data(), Work.OverwriteMode.OVERWRITE);
    assertThat(InMemoryGroup.errorCode(onto)).isEqualTo(ErrorCode.IN_USE);
    assertThat(onto.error().orElseThrow().message()).contains("volume vol0");
  }

  /** Rule K10: another disk at the old path is not the volume. */
  @Test
  void aDifferentFileAtTheSourcePathIsNotBackedUp() throws Exception {
    Reply.DeviceFound found = examined("vol0", SOURCE);
    VolumeRecord known = plain(2, found.source());
    group.storage.start("r2/set", 3, InMemoryGroup.setVolumeWork(known));
    assertThat(group.storage.await("r2/set").state()).isEqualTo(State.DONE);
    group.backUp("r3/backup", 4);

    group.storage.disk.devices().rename(SOURCE, SOURCE + ".old");
    try (BlockDevice other = group.storage.disk.devices().create(SOURCE, SIZE)) {
      other.write(0, BufferPool.allocateAligned(4096));
    }
    group.storage.start("r4/backup", 5, group.backupWork());
    ErrorInfo error = group.storage.await("r4/backup").error().orElseThrow();
    assertThat(error.code()).isEqualTo(ErrorCode.SOURCE_REPLACED);
    assertThat(error.next()).contains("volume set vol0 --device " + SOURCE);

    Reply.DeviceFound now = examined("vol0", SOURCE);
    group.storage.start("r5/set", 6, InMemoryGroup.setVolumeWork(plain(3, now.source())));
    assertThat(group.storage.await("r5/set").state()).isEqualTo(State.DONE);
    group.backUp("r6/backup", 7);
  }

  private Reply.DeviceFound examined(String volume, String path) throws Exception {
    return (Reply.DeviceFound)
        group.storage.service.handle(WORKER, new Command.ExamineDevice(path, Optional.of(volume)));
  }

  /**
   * A run checks first, so that it does not write a record to the catalog that the storage would
   * refuse.
   */
  @Test
  void aPathQueryReportsWhoUsesThePath() throws Exception {
    assertThat(examined("vol1", SOURCE).user()).contains("the source of volume vol0");
    assertThat(examined("vol0", SOURCE).user()).isEmpty();
  }

  /** Regression test: the storage refused the volume's own file as being in use. */
  @Test
  void aVolumeFindsItsOwnFileAtAnotherPath() throws Exception {
    group.storage.disk.devices().rename(SOURCE, "/dev/moved");
    Reply.DeviceFound found = examined("vol0", "/dev/moved");
    assertThat(found.user()).isEmpty();
    VolumeRecord moved =
        plain(2, found.source()).withVersion(1).withSource("/dev/moved", found.source());
    group.storage.start("r2/set", 3, InMemoryGroup.setVolumeWork(moved));
    assertThat(group.storage.await("r2/set").state()).isEqualTo(State.DONE);
    group.backUp("r3/backup", 4);
  }

  /** Regression test: the storage refused the device in 'volume set', but the catalog kept it. */
  @Test
  void aResizeCannotClaimADeviceThatIsAlreadyInUse() throws Exception {
    group.storage.disk.devices().create("/other", 2 * SIZE).close();
    VolumeRecord other =
        VolumeRecord.builder()
            .version(1)
            .volume("vol1")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(2 * SIZE)
            .device("/other")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build();
    group.storage.service.handle(
        WORKER, new Command.StartOperation("add/vol1", "vol1", 1, InMemoryGroup.addWork(other)));
    Command watch = new Command.WatchOperation("add/vol1", "vol1");
    while (report(watch).isRunning()) InMemoryGroup.pause();
    VolumeRecord wrong =
        plain(2, SourceIdentity.UNKNOWN)
            .withVersion(1)
            .withSource("/other", SourceIdentity.UNKNOWN)
            .withSize(2 * SIZE);
    assertThat(
            refused(() -> group.storage.start("r2/resize", 3, InMemoryGroup.resizeWork(wrong)))
                .code())
        .isEqualTo(ErrorCode.IN_USE);
  }

  private static VolumeRecord plain(long version, SourceIdentity source) {
    VolumeRecord before =
        VolumeRecord.builder()
            .version(version - 1)
            .volume("vol0")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(SIZE)
            .device(SOURCE)
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build();
    return before.withSource(SOURCE, source);
  }
}

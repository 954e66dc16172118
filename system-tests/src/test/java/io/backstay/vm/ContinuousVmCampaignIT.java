package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.Prerequisites;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * A VM is backed up continuously while everything around it fails, and an administrator works on
 * it. Every moment holds exactly the writes 1 to N, the points always resume, and the guest never
 * stops or sees an error (rules V18, V19, V20, V21, V24, V26 and V27).
 */
@Timeout(value = 4, unit = TimeUnit.HOURS)
@Tag("vm")
@Tag("soak")
class ContinuousVmCampaignIT {
  private static final int MOMENTS = Integer.getInteger("backstay.moments", 2000);
  private static final int INTERVAL_MILLIS = 2000;
  private static final String ARCHIVE = "group/servers/a0";
  private static final int ARCHIVE_MIB = 2048;

  /** Each event happens about this often. */
  private static final int ROUNDS = 2;

  private enum Event {
    STORAGE_KILLED,
    STORAGE_FROZEN,
    STORAGE_AND_GUARD_KILLED,
    GUARD_FROZEN,
    ARCHIVE_KILLED,
    ARCHIVE_FROZEN,
    ARCHIVE_FULL,
    REPLICA_KILLED,
    WORKER_AND_CATALOG_KILLED,
    WORKER_AND_CATALOG_FROZEN,
    LIBVIRT_KILLED,
    LIBVIRT_FROZEN,
    QEMU_KILLED,
    SCRATCH_FULL,
    SPOOL_FULL,
    SPOOL_LOST,
    HASH_BACKUP,
    FULL_BACKUP,
    RESIZE,
    SNAPSHOT_AND_COMMIT,
    MOVE,
    SAVE,
    SAVE_IN_CYCLE,
    MIGRATION,
    MIGRATION_IN_CYCLE
  }

  private final Random random = new Random(CaseSampler.seed());
  private final ProgramRunner tools = new ProgramRunner(System.getenv("PATH"));
  private final Deque<Path> mounts = new ArrayDeque<>();
  @TempDir private Path directory;
  private TestVm vm;
  private TestVm otherHost;
  private VmGroup group;
  private Path scratch;
  private Path spool;
  private Path archive;
  private int sizeMib = 32;
  private int operations;
  private int collisions;

  @Test
  void everyMomentIsExactAndTheGuestIsUnharmed() throws Throwable {
    System.out.println("seed=" + CaseSampler.seed());
    Prerequisites.requireTemporal();
    scratch = mount("vm/libvirt/qemu/lib", 256);
    try (TestVm other = TestVm.start(directory.resolve("other"));
        TestVm testVm = TestVm.start(directory.resolve("vm"));
        VmGroup servers = VmGroup.up(directory, testVm, "--archives", "2")) {
      other.virsh("destroy web; undefine web");
      otherHost = other;
      vm = testVm;
      group = servers;
      spool = mount("group/servers/s0/storage/continuous", 256);
      group.withoutRestarts(() -> {
        group.kill("a0");
        Path saved = Files.move(directory.resolve(ARCHIVE), directory.resolve("saved"));
        archive = mount(ARCHIVE, ARCHIVE_MIB);
        tools.run("cp", "-a", saved + "/.", archive.toString());
      });
      Await.until("the archive", () -> group.backstay("status").exitCode() == 0);
      group.runForked(
          "vm",
          "add",
          "web",
          "--archive",
          "a0",
          "--copy",
          "a1",
          "--schedule",
          "3650d",
          "--continuous",
          "--cut-interval",
          "2s");
      List<Event> events = new ArrayList<>(List.of(Event.values()));
      events.removeIf(event -> !event.name().matches(System.getProperty("backstay.events", ".*")));
      NavigableMap<Instant, Long> moments = group.verifyMoments(Instant.MIN);
      do {
        Collections.shuffle(events, random);
        for (Event event : events) {
          // This chooses the moment of the event, and does not wait for anything.
          Env.system().sleep(Duration.ofMillis(random.nextInt(INTERVAL_MILLIS)));
          cause(event);
          requireHealthyGuest();
          group.awaitContinuousPoint("a0");
          group.awaitContinuousPoint("a1");
          int wanted = moments.size() + Math.ceilDiv(MOMENTS, ROUNDS * events.size());
          Await.slowlyUntil("more moments", () -> group.points("web-vda").size() > wanted);
          moments.putAll(group.verifyMoments(moments.lastKey()));
          System.out.printf(
              "%s %s: %d exact moments; %d of %d operations collided%n",
              Env.system().now(), event, moments.size(), collisions, operations);
        }
      } while (moments.size() < MOMENTS);
    } finally {
      for (Path mount : mounts) tools.run("umount", "--lazy", mount.toString());
    }
  }

  private void cause(Event event) throws Throwable {
    switch (event) {
      case STORAGE_KILLED ->
          group.withoutRestarts(() -> {
            freezeStorageInCycle();
            group.kill("s0");
            awaitGuard();
          });
      case STORAGE_FROZEN ->
          group.withoutRestarts(() -> {
            freezeStorageInCycle();
            awaitGuard();
            LiveGroup.signal("CONT", group.pid("s0"));
          });
      case STORAGE_AND_GUARD_KILLED -> {
        freezeStorageInCycle();
        signalGuards("KILL");
        group.kill("s0");
      }
      case GUARD_FROZEN -> signalGuards("STOP");
      case ARCHIVE_KILLED ->
          group.withoutRestarts(() -> {
            group.kill("a0");
            group.awaitContinuousPoint("a1");
          });
      case ARCHIVE_FROZEN -> whileFrozen(group.pid("a0"), () -> group.awaitContinuousPoint("a1"));
      case REPLICA_KILLED ->
          group.withoutRestarts(() -> {
            group.kill("a1");
            group.awaitContinuousPoint("a0");
          });
      case WORKER_AND_CATALOG_KILLED -> {
        group.kill("w0");
        group.kill("c0");
      }
      case WORKER_AND_CATALOG_FROZEN ->
          whileFrozen(
              group.pid("w0"), () -> whileFrozen(group.pid("c0"), () -> vm.awaitWrites(1000)));
      case LIBVIRT_KILLED -> {
        freezeStorageInCycle();
        vm.killLibvirt();
        LiveGroup.signal("CONT", group.pid("s0"));
      }
      case LIBVIRT_FROZEN -> {
        freezeStorageInCycle();
        whileFrozen(
            vm.libvirtPid(),
            () -> {
              LiveGroup.signal("CONT", group.pid("s0"));
              awaitReason("did not respond");
              vm.awaitWrites(100);
            });
      }
      case QEMU_KILLED -> {
        vm.killQemu();
        vm.switchOn();
      }
      case SCRATCH_FULL -> whileFull(scratch, "scratch space");
      case ARCHIVE_FULL -> whileFull(archive, "\"archive\":\"a0\"");
      case SPOOL_FULL -> whileFull(spool, "is full");
      case SPOOL_LOST ->
          group.withoutRestarts(() -> {
            group.kill("s0");
            tools.run("rm", "-rf", spool + "/web");
          });
      case HASH_BACKUP -> group.backstay("backup", "hash", "vm:web").successJson("backup-several");
      case FULL_BACKUP -> group.backstay("backup", "full", "vm:web").successJson("backup-several");
      case RESIZE -> administer(() -> vm.virsh("blockresize", "web", "vda", ++sizeMib + "M"));
      case SNAPSHOT_AND_COMMIT -> {
        administer(vm::snapshot);
        group.awaitContinuousPoint("a0");
        administer(() -> vm.virsh("blockcommit", "web", "vda", "--active", "--wait", "--pivot"));
      }
      case SAVE_IN_CYCLE -> {
        freezeStorageInCycle();
        if (new ProgramRunner(vm.path()).succeeds("virsh", "managedsave", "web"))
          vm.virsh("start", "web");
        LiveGroup.signal("CONT", group.pid("s0"));
      }
      case MIGRATION -> {
        administer(() -> vm.migrateTo(otherHost));
        awaitReason("no longer has the VM");
        otherHost.migrateTo(vm);
      }
      case MIGRATION_IN_CYCLE -> {
        freezeStorageInCycle();
        try {
          vm.migrateTo(otherHost);
        } catch (IOException e) {
          System.out.println(e.getMessage());
        }
        if (otherHost.isActive("web")) otherHost.migrateTo(vm);
        LiveGroup.signal("CONT", group.pid("s0"));
      }
      case MOVE -> administer(vm::move);
      case SAVE -> {
        administer(() -> vm.virsh("managedsave", "web"));
        vm.virsh("start", "web");
      }
    }
  }

  /** An operation may collide with a cycle, but never during a pause. */
  private void administer(Executable operation) throws Throwable {
    operations++;
    try {
      operation.execute();
    } catch (IOException e) {
      collisions++;
      System.out.println(e.getMessage());
      requireHealthyGuest();
      group.backstay("vm", "pause", "web").successJson("vm-pause");
      operation.execute();
      group.backstay("vm", "resume", "web").successJson("vm-pause");
    }
  }

  private void freezeStorageInCycle() throws Exception {
    long storage = group.pid("s0");
    do {
      LiveGroup.signal("CONT", storage);
      Env.system().sleep(Duration.ofMillis(random.nextInt(60)));
      LiveGroup.signal("STOP", storage);
    } while (!vm.hasCycleNodes());
  }

  private void awaitGuard() throws Exception {
    requireHealthyGuest();
    Await.until("the guard's cleanup", () -> !vm.hasCycleNodes());
  }

  private void signalGuards(String signal) throws Exception {
    List<ProcessHandle> guards =
        ProcessHandle.of(group.pid("s0"))
            .orElseThrow()
            .children()
            .filter(child -> child.info().command().orElse("").endsWith("/bash"))
            .toList();
    assertThat(guards).isNotEmpty();
    for (ProcessHandle guard : guards) LiveGroup.signal(signal, guard.pid());
  }

  private void whileFrozen(long pid, Executable steps) throws Throwable {
    LiveGroup.signal("STOP", pid);
    try {
      steps.execute();
    } finally {
      LiveGroup.signal("CONT", pid);
    }
  }

  private void whileFull(Path fileSystem, String reason) throws Exception {
    Path filler = fileSystem.resolve("filler");
    // The space that a cycle releases must be taken too.
    do assertThat(tools.succeeds("sh", "-c", "cat /dev/zero >>" + filler)).isFalse();
    while (!hasReason(reason));
    requireHealthyGuest();
    Files.delete(filler);
  }

  private void awaitReason(String text) {
    Await.until(text, () -> hasReason(text));
  }

  private boolean hasReason(String text) {
    return group.backstay("status").json().findPath("capture").toString().contains(text);
  }

  private void requireHealthyGuest() throws Exception {
    vm.awaitWrites(20);
    assertThat(vm.errors()).as("errors that the guest saw").isZero();
  }

  private Path mount(String name, int sizeMib) throws Exception {
    Path path = Files.createDirectories(directory.resolve(name));
    tools.run(
        "mount",
        "-t",
        "tmpfs",
        "-o",
        "size=%dm,mode=700".formatted(sizeMib),
        "tmpfs",
        path.toString());
    mounts.push(path);
    return path;
  }
}

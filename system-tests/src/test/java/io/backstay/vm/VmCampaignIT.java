package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.Prerequisites;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The disks of a continuously writing VM are backed up repeatedly while everything around it fails.
 * Each point captures both disks at exactly one moment, and the guest never sees an error (rules
 * V1, V2, V4, V5 and V6).
 */
@Timeout(value = 90, unit = TimeUnit.MINUTES)
@Tag("vm")
@Tag("soak")
class VmCampaignIT {
  private static final int ROUNDS = Integer.getInteger("backstay.rounds", 200);

  /** A disrupted backup may fail; the following ones must not. */
  private static final int TRIES_MAX = 4;

  /** Space for the second disk and for the blocks that the guest overwrites on it. */
  private static final String SECOND = "size=80m,mode=700";

  private static final int MIB = 1 << 20;
  private static final int BLOCK_BYTES = 4096;

  /** All of these events occur, in any order. */
  private enum Event {
    NOTHING,
    STORAGE_KILLED,
    ARCHIVE_KILLED,
    WORKER_KILLED,
    LIBVIRT_KILLED,
    QEMU_KILLED,
    OFF_FOR_A_WHILE,
    SET_BACK,
    LARGER,
    SNAPSHOT,
    MOVED,
    NO_SPACE
  }

  private final long seed = CaseSampler.seed();
  private final Random random = new Random(seed);
  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));

  @TempDir private Path directory;
  private TestVm vm;
  private VmGroup group;
  private int sizeMib = 32;
  private List<byte[]> old;

  /** Duration of an undisturbed backup. */
  private int backupMillis;

  private final Totals totals = new Totals();

  /** Totals over all rounds. */
  private static final class Totals {
    final Map<Event, Integer> events = new EnumMap<>(Event.class);
    final Map<Event, Integer> duringABackup = new EnumMap<>(Event.class);
    int rounds;
    int comparedAgain;
    int increments;
    int wholeDisks;
    long changed;
    long changedRanges;
    long read;
    long guestErrors;

    @Override
    public String toString() {
      Table table = new Table("event", "rounds", "during a backup");
      events.forEach((event, count) -> table.addRow(event, count, duringABackup.get(event)));
      return """
      %s
      rounds whose points were compared: %d; moments compared again at the end: %d
      increments of a disk: %d; changed %s, rounded to 1 MiB %s; read %s
      backups that read a whole disk: %d
      errors that the guest saw: %d
      """
          .formatted(
              table,
              rounds,
              comparedAgain,
              increments,
              UnitFormat.bytes(changed),
              UnitFormat.bytes(changedRanges),
              UnitFormat.bytes(read),
              wholeDisks,
              guestErrors);
    }
  }

  /** The newest point of a disk that was compared. */
  private record VerifiedPoint(long gid, byte[] content) {}

  private final Map<String, VerifiedPoint> known = new HashMap<>();

  @Test
  void eachPointIsConsistentDespiteFailures() throws Exception {
    System.out.println("seed=" + seed);
    Prerequisites.requireTemporal();
    Path second = Files.createDirectories(directory.resolve("vm/second"));
    boolean hasOwnSpace =
        programRunner.succeeds("mount", "-t", "tmpfs", "-o", SECOND, "tmpfs", second.toString());
    List<Event> events = new ArrayList<>(List.of(Event.values()));
    if (!hasOwnSpace) events.remove(Event.NO_SPACE);
    try (TestVm testVm = TestVm.start(directory.resolve("vm"));
        VmGroup servers = VmGroup.up(directory, testVm)) {
      vm = testVm;
      group = servers;
      vm.switchOff();
      old = vm.disks();
      vm.switchOn();
      group.runForked("vm", "add", "web", "--schedule", "3650d"); // never due during the test
      Instant newest = round(0, Event.NOTHING, check(Instant.MIN));
      for (int round = 1; round < ROUNDS; round++) {
        int at = (round - 1) % events.size();
        if (at == 0) {
          Collections.shuffle(events, random);
          System.out.println(totals);
        }
        newest = round(round, events.get(at), newest);
      }
      checkAll();
    } finally {
      System.out.println(totals);
      if (hasOwnSpace) programRunner.run("umount", "--lazy", second.toString());
    }
  }

  private Instant round(int round, Event event, Instant before) throws Exception {
    long begun = System.nanoTime();
    int tries = backUp(event);
    double backedUp = secondsSince(begun);
    group.awaitArchive("web-vda");
    Instant newest = check(before);
    totals.rounds++;
    System.out.printf(
        Locale.ROOT,
        "%3d %-16s %d tries, %.1f s, then compared in %.1f s%n",
        round,
        event,
        tries,
        backedUp,
        secondsSince(begun) - backedUp);
    return newest;
  }

  private static double secondsSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e9;
  }

  /** Returns how many backups it took. */
  private int backUp(Event event) throws Exception {
    vm.awaitWrites(5);
    long begun = System.nanoTime();
    CompletableFuture<LiveGroup.CommandResult> disturbed =
        CompletableFuture.supplyAsync(this::backUp);
    if (event != Event.NOTHING) Env.system().sleep(Duration.ofMillis(random.nextInt(backupMillis)));
    totals.events.merge(event, 1, Integer::sum);
    totals.duringABackup.merge(event, disturbed.isDone() ? 0 : 1, Integer::sum);
    make(event, disturbed);
    LiveGroup.CommandResult commandResult = disturbed.join();
    if (event == Event.NOTHING) backupMillis = (int) (secondsSince(begun) * 1000);
    int tries = 1;
    for (; commandResult.exitCode() != 0 && tries < TRIES_MAX; tries++) {
      System.out.println("    " + commandResult.err().lines().toList().getLast());
      commandResult = backUp();
    }
    commandResult.successJson("backup-several");
    requireGuestIsWell();
    return tries;
  }

  private LiveGroup.CommandResult backUp() {
    return group.backstay("backup", "hash", "web-*");
  }

  /** After an error, the guest would stop writing. */
  private void requireGuestIsWell() throws Exception {
    assertThat(vm.virsh("domstate", "web")).isEqualTo("running");
    long errors = vm.errors();
    totals.guestErrors += errors;
    assertThat(errors).as("errors that the guest saw").isZero();
    vm.awaitWrites(5);
  }

  private void make(Event event, CompletableFuture<?> backup) throws Exception {
    switch (event) {
      case NOTHING -> {}
      case STORAGE_KILLED -> group.kill("s0");
      case ARCHIVE_KILLED -> group.kill("a0");
      case WORKER_KILLED -> group.kill("w0");
      case LIBVIRT_KILLED -> vm.killLibvirt();
      case QEMU_KILLED -> {
        vm.killQemu();
        vm.switchOn();
      }
      case OFF_FOR_A_WHILE -> {
        vm.switchOff();
        backup.join();
        old = vm.disks();
        backUp().successJson("backup-several");
        check(Instant.MIN);
        vm.switchOn();
      }
      case SET_BACK -> {
        vm.switchOff();
        vm.rollBackDisks(old);
        vm.switchOn();
      }
      // The following events are not possible while libvirt is running the backup.
      case LARGER -> {
        backup.join();
        vm.virsh("blockresize", "web", "vda", ++sizeMib + "M");
      }
      case SNAPSHOT -> {
        backup.join();
        vm.snapshot();
      }
      case MOVED -> {
        backup.join();
        vm.move();
      }
      case NO_SPACE -> {
        Path filler = directory.resolve("vm/second/filler");
        fill(filler);
        backup.join();
        fill(filler);
        assertThat(backUp().exitCode()).isNotZero();
        requireGuestIsWell();
        Files.delete(filler);
      }
    }
  }

  /** A backup that has started has already allocated its space. */
  private void fill(Path filler) throws IOException, InterruptedException {
    assertThat(programRunner.succeeds("sh", "-c", "cat /dev/zero >>" + filler)).isFalse();
  }

  /** Returns the time of the newest point of both disks. */
  private Instant check(Instant before) throws IOException {
    NavigableMap<Instant, Long> first = group.points("web-vda");
    NavigableMap<Instant, Long> second = group.points("web-vdb");
    Instant newest = first.lastKey();
    assertThat(second.lastKey()).isEqualTo(newest).isAfter(before);
    byte[][] disks = check(newest, first.get(newest), second.get(newest));
    count("web-vda", first, disks[0]);
    count("web-vdb", second, disks[1]);
    return newest;
  }

  /** Compares what the backup read with what the guest had changed since the previous point. */
  private void count(String volume, NavigableMap<Instant, Long> points, byte[] content) {
    long gid = points.lastEntry().getValue();
    VerifiedPoint before = known.put(volume, new VerifiedPoint(gid, content));
    if (before == null || points.lowerEntry(points.lastKey()).getValue() != before.gid()) return;
    JsonNode result = group.backstay("run", "show", "hash-backup/" + volume).json().path("result");
    if (result.path("gid").asLong() != gid) return;
    long read = result.path("bytesCompared").asLong();
    if (read == content.length) {
      totals.wholeDisks++;
      return;
    }
    totals.increments++;
    totals.read += read;
    totals.changed += changed(before.content(), content, BLOCK_BYTES);
    totals.changedRanges += changed(before.content(), content, MIB);
  }

  /** Total size of the blocks that differ, in bytes. */
  private static long changed(byte[] before, byte[] after, int blockBytes) {
    long changed = 0;
    for (int at = 0; at < after.length; at += blockBytes) {
      int end = Math.min(after.length, at + blockBytes);
      int endBefore = Math.min(before.length, end);
      if (at >= endBefore || !Arrays.equals(before, at, endBefore, after, at, end))
        changed += end - at;
    }
    return changed;
  }

  /** Checks that later backups have not changed older points. */
  private void checkAll() {
    NavigableMap<Instant, Long> first = group.points("web-vda");
    NavigableMap<Instant, Long> second = group.points("web-vdb");
    List<Instant> both = first.keySet().stream().filter(second::containsKey).toList();
    both.parallelStream().forEach(time -> check(time, first.get(time), second.get(time)));
    totals.comparedAgain = both.size();
    assertThat(both).hasSizeGreaterThan(ROUNDS);
  }

  private byte[][] check(Instant time, long first, long second) {
    try {
      byte[][] disks = {group.read("web-vda", first), group.read("web-vdb", second)};
      vm.lastConsistentWrite(disks[0], disks[1]);
      return disks;
    } catch (IOException | AssertionError e) {
      throw new AssertionError("the points of %s, gid %d and %d".formatted(time, first, second), e);
    }
  }
}

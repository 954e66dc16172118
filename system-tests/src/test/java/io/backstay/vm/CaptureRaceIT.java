package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.model.VmDisk;
import io.backstay.platform.Env;
import io.backstay.storage.continuous.ChangeCapture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs cycles back to back against a guest that submits writes during the cut, as it would under
 * KVM. An ordinary emulated guest cannot, and so hides QEMU's races (rules V18, V19, V20 and V22).
 */
@Tag("vm")
@Timeout(value = 1, unit = TimeUnit.HOURS)
class CaptureRaceIT {
  private static final int CYCLES = Integer.getInteger("backstay.cycles", 2000);
  private static final List<String> TARGETS = List.of("vda", "vdb");
  private static final int BLOCK_BYTES = 4096;

  /** So few that each write meets a cluster that is being copied. */
  private static final int BLOCKS = 64;

  private static final Path RESOURCES = Path.of("src/test/resources/vm").toAbsolutePath();

  private final Map<String, ChangeCapture.Baseline> baselines = new TreeMap<>();
  private final int[][] captured = new int[2][BLOCKS];
  private final int[][] expected = new int[2][BLOCKS];
  private int lastWrite;
  @TempDir private Path directory;
  private ProgramRunner tools;
  private long qemu;

  @Test
  void everyMomentIsExact() throws Exception {
    captureRepeatedly(BLOCKS * BLOCK_BYTES, CYCLES);
  }

  @Test
  void alsoOnThinDisksOfSeveralTebibytesThatEndInAPartialCluster() throws Exception {
    captureRepeatedly((4L << 40) + 512, 20);
  }

  private void captureRepeatedly(long diskBytes, int cycles) throws Exception {
    try (TestVm host = TestVm.start(directory);
        QemuChangeCapture capture = startGuest(host, diskBytes)) {
      int withWrites = 0;
      for (int cycle = 1; cycle <= cycles; cycle++) {
        int before = lastWrite;
        if (capture.probe(Map.copyOf(baselines)) instanceof ChangeCapture.Changed changed)
          changed.cycle().run(this::verify);
        if (lastWrite > before) withWrites++;
        if (cycle % (cycles / 10) == 0)
          System.out.printf(
              "%s cycle %d, write %d, QEMU's %s%n",
              Env.system().now(),
              cycle,
              lastWrite,
              Files.readAllLines(Path.of("/proc/" + qemu, "status")).stream()
                  .filter(line -> line.startsWith("RssAnon"))
                  .findFirst()
                  .orElseThrow());
      }
      assertThat(withWrites).isGreaterThan(cycles / 2);
    }
  }

  @Test
  void aFullUndoFileDiscardsTheCycleAndIsHiddenFromTheGuest() throws Exception {
    try (TestVm host = TestVm.start(directory);
        QemuChangeCapture capture = startGuest(host, BLOCKS * BLOCK_BYTES)) {
      Libvirt libvirt = new Libvirt(tools);
      VirtualMachine vm = VirtualMachine.parse(host.virsh("dumpxml", "race"));
      try (CycleGuard guard = new CycleGuard(tools, vm.uuid())) {
        var context =
            new CaptureCycle.Context(libvirt, guard, "test", vm.uuid(), () -> false, Env.system());
        List<ScratchPlan> plans = new ArrayList<>();
        BlockNode.ofDisks(
                vm, libvirt.sendQmp(vm.uuid(), Libvirt.QemuCommand.DEVICES).getFirst(), "")
            .forEach((target, node) ->
                plans.add(
                    new ScratchPlan(
                        new TrackedDisk(target, node, context.bitmapPrefix() + "empty"),
                        1 << 20,
                        5 * ScratchImage.CLUSTER_BYTES)));
        try (CaptureCycle cycle = new CaptureCycle(context, vm, plans)) {
          assertThatThrownBy(() ->
                  cycle.run(
                      libvirt.vmDirectory(vm.uuid()),
                      ByteBuffer.allocate(ScratchImage.CLUSTER_BYTES)))
              .hasMessageContaining("a scratch file was full");
        }
      }
      // The guest would have stopped after an error, and the second probe would find no changes.
      for (int cycle = 0; cycle < 2; cycle++)
        ((ChangeCapture.Changed) capture.probe(Map.copyOf(baselines))).cycle().run(this::verify);
    }
  }

  private QemuChangeCapture startGuest(TestVm host, long diskBytes) throws Exception {
    Prerequisites.requirePrograms("gcc", "python3");
    host.switchOff();
    tools = new ProgramRunner(host.path());
    Path kernel = directory.resolve("guest");
    tools.run(
        "gcc",
        "-m32",
        "-O1",
        "-ffreestanding",
        "-nostdlib",
        "-static",
        "-fno-pie",
        "-no-pie",
        "-fno-stack-protector",
        "-Wl,-N,-Ttext=0x100000,--build-id=none",
        "-o",
        kernel.toString(),
        RESOURCES + "/spinning-guest.c");
    host.define(
        "race",
        "<kernel>%s</kernel>".formatted(kernel),
        disk("vda", "qcow2", diskBytes) + disk("vdb", "raw", diskBytes));
    host.virsh("start", "race", "--paused");
    VirtualMachine vm = VirtualMachine.parse(host.virsh("dumpxml", "race"));
    Libvirt libvirt = new Libvirt(tools);
    new DirtyBitmapTracker(libvirt, vm, "test").startTracking("empty", TARGETS);
    for (String target : List.of("vda", "vdb", VmDisk.DEFINITION))
      baselines.put(target, new ChangeCapture.Baseline(VmCut.stampOf("empty"), diskBytes));
    host.virsh("resume", "race");
    Await.until("the guest's first writes", () -> writesToSecondDisk(host) >= 2);
    qemu =
        ProcessTable.ofThisHost().findByArguments(List.of(vm.uuid(), "-blockdev")).getFirst().pid();
    tools.start("python3", RESOURCES + "/notify-queues.py", Long.toString(qemu));
    Await.until("writes that notify-queues.py triggers", () -> writesToSecondDisk(host) >= 100);
    VmSettingsStore settings = new VmSettingsStore(directory);
    return new QemuChangeCapture(
        vm.uuid(),
        tools,
        settings,
        new VmCutRegistry(libvirt, settings, null, null, Env.system(), "test"),
        "test",
        Env.system());
  }

  private static long writesToSecondDisk(TestVm host) {
    try {
      String statistics = host.virsh("domblkstat", "race", "vdb");
      return Long.parseLong(statistics.replaceFirst("(?s).*wr_req (\\d+).*", "$1"));
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private String disk(String target, String format, long bytes) throws Exception {
    Path file = directory.resolve(target);
    tools.run("qemu-img", "create", "-f", format, file.toString(), Long.toString(bytes));
    return "<disk type='file'><driver type='%s'/><source file='%s'/><target dev='%s'/></disk>"
        .formatted(format, file, target);
  }

  private void verify(ChangeCapture.Moment moment) throws IOException {
    for (int disk = 0; disk < 2; disk++)
      moment.disks().get(TARGETS.get(disk)).blocks().writeTo(sinkFor(captured[disk]));
    baselines.replaceAll((target, old) ->
        new ChangeCapture.Baseline(moment.disks().get(target).stamp(), old.sizeBytes()));
    int newest = Stream.of(captured).flatMapToInt(Arrays::stream).max().orElseThrow();
    while (lastWrite < newest) {
      lastWrite++;
      expected[lastWrite % 2][lastWrite * 0x9e3779b1 >>> 26] = lastWrite;
    }
    assertThat(captured).as("the disks after write %d", newest).isDeepEqualTo(expected);
  }

  /** Stores the number that fills each block, or -1 for a torn block. */
  private static ChangeCapture.BlockSink sinkFor(int[] blocks) {
    return new ChangeCapture.BlockSink() {
      @Override
      public void write(long offset, ByteBuffer data) {
        for (int at = 0;
            at < data.limit() && offset + at < BLOCKS * BLOCK_BYTES;
            at += BLOCK_BYTES) {
          boolean isUniform =
              data.slice(at, BLOCK_BYTES - 4).equals(data.slice(at + 4, BLOCK_BYTES - 4));
          blocks[(int) (offset + at) / BLOCK_BYTES] =
              isUniform ? Integer.reverseBytes(data.getInt(at)) : -1;
        }
      }

      @Override
      public void zero(long offset, long lengthBytes) {
        write(offset, ByteBuffer.allocate((int) lengthBytes));
      }
    };
  }
}

package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.host.supervisor.ProcessTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule V5: a storage server that freezes during a backup does not stop the guest. */
@Tag("vm")
class FrozenStorageIT {
  /** Columns in the output of ss. */
  private static final int RECEIVE_QUEUE = 2;

  private static final int SEND_QUEUE = 3;

  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
  @TempDir private Path directory;

  @Test
  void theGuestKeepsWritingIfTheJobIsAbortedDuringARead() throws Exception {
    Prerequisites.requireTemporal();
    Prerequisites.requirePrograms("ss");
    try (TestVm vm = TestVm.start(Files.createDirectory(directory.resolve("vm")));
        VmGroup group = VmGroup.up(directory, vm)) {
      group.runForked("vm", "add", "web");
      // The backup must outlast the steps below. On a busy host, the first command in this
      // process can take half a minute, so it runs beforehand.
      group.backstay("status");
      group.runForked("backup", "full", "web-vdb", "--rate-limit", "128KiB/s", "--detach");
      Await.until("a connection", () -> !queuedBytes(SEND_QUEUE).isEmpty());
      Await.until(
          "the first data",
          () ->
              group.backstay("status").json().path("operations").findValues("bytesDone").stream()
                  .anyMatch(bytes -> bytes.asLong() > 0));
      long qemu = pid(vm.vm().uuid(), "-blockdev");
      long storage = group.pid("s0");

      // Freezing QEMU first ensures that the server freezes between a request and its reply.
      do {
        LiveGroup.signal("CONT", storage);
        LiveGroup.signal("STOP", qemu);
        try {
          Await.until(
              "a request", () -> queuedBytes(RECEIVE_QUEUE).stream().anyMatch(bytes -> bytes > 0));
          LiveGroup.signal("STOP", storage);
        } finally {
          LiveGroup.signal("CONT", qemu);
        }
        vm.awaitWrites(20);
        // A small reply was for a block status request.
      } while (queuedBytes(SEND_QUEUE).stream().noneMatch(bytes -> bytes > 100 << 10));
      try {
        programRunner.run("timeout", "60", directory + "/vm/bin/virsh", "domjobabort", "web");
        vm.awaitWrites(200);
      } finally {
        LiveGroup.signal("CONT", storage);
      }

      assertThat(vm.errors()).isZero();
    }
  }

  private static long pid(String... arguments) throws IOException {
    return ProcessTable.ofThisHost().findByArguments(List.of(arguments)).getFirst().pid();
  }

  /** For each connection to QEMU's NBD server, the bytes in one of its queues. */
  private List<Long> queuedBytes(int column) {
    try {
      return programRunner
          .run("ss", "--unix", "--no-header")
          .lines()
          .filter(line -> line.contains(directory.toString()) && line.contains(".nbd"))
          .map(line -> Long.valueOf(line.split(" +", -1)[column]))
          .toList();
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }
}

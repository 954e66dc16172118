package io.backstay.host.attach;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.KernelDisk;
import io.backstay.device.NativeSocket;
import io.backstay.device.ProgramRunner;
import io.backstay.host.group.SystemdSlices;
import io.backstay.nbd.UnixSocketPublisher;
import io.backstay.wire.Cbor;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The fallback for kernels without an NBD driver: qemu-storage-daemon shows the export as a file,
 * and a loop device turns the file into a disk. The daemon outlives the storage server, and
 * reconnects by itself when it next has a request.
 */
final class FuseLoopBackend implements NbdAttachBackend {
  private static final String DAEMON = "qemu-storage-daemon";
  private static final Path DIRECTORY = DeviceRegistry.RUNTIME.resolve("fuse");
  private static final int MONITOR_LINES_MAX = 100;

  private final ProgramRunner programRunner;

  FuseLoopBackend(ProgramRunner programRunner) {
    this.programRunner = programRunner;
  }

  /** What this host lacks for the fallback. */
  List<String> missingPrerequisites() {
    return Stream.concat(
            Stream.of(DAEMON, "losetup").filter(program -> !programRunner.isInstalled(program)),
            Stream.of("/dev/fuse", "/dev/loop-control")
                .filter(node -> !Files.exists(Path.of(node))))
        .toList();
  }

  @Override
  public KernelDisk createDevice(DeviceOwnerTag id, Path socket)
      throws IOException, InterruptedException {
    Files.createDirectories(
        DIRECTORY,
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    for (DeviceOwnerTag earlier : daemons(id.owner(), id.volume())) stopDaemon(earlier);
    Files.createFile(file(id));
    try {
      List<String> command =
          SystemdSlices.detect().wrapCommand("devices", daemonCommand(id, socket));
      programRunner.run(command.getFirst(), command.stream().skip(1).toArray(String[]::new));
      // No direct I/O: FUSE serialises only buffered writes, and the daemon has one request buffer.
      String loop = programRunner.run("losetup", "--find", "--show", file(id).toString());
      return new KernelDisk(Path.of(loop).getFileName().toString());
    } catch (IOException e) {
      stopDaemon(id);
      throw e;
    }
  }

  private List<String> daemonCommand(DeviceOwnerTag id, Path socket) {
    return List.of(
        programRunner.resolveExecutable(DAEMON),
        "--daemonize",
        "--pidfile=" + pidFile(id),
        "--chardev=socket,id=monitor,server=on,wait=off,path=" + monitor(id),
        "--monitor=chardev=monitor",
        "--blockdev=driver=nbd,node-name=volume,discard=unmap,reconnect-delay=%d,export=%s,server.type=unix,server.path=%s"
            .formatted(
                RECONNECT_TIMEOUT.toSeconds(),
                id.exportName(),
                socket.toString().replace(",", ",,")),
        "--export=type=fuse,id=file,node-name=volume,writable=on,allow-other=off,mountpoint="
            + file(id));
  }

  @Override
  public boolean reconnectAndResize(
      AttachedDevice device, UnixSocketPublisher.DeviceExport export, UnixSocketPublisher endpoint)
      throws IOException, InterruptedException {
    DeviceOwnerTag id = device.id();
    if (daemon(id).isEmpty()) return false;
    if (device.disk().sizeBytes() >= export.sizeBytes()) return true;
    // The daemon learns the size only when it connects, and connects only for a request.
    endpoint.forceDeviceReconnect(id.volume(), "the volume has grown");
    programRunner.run("dd", "if=" + file(id), "of=/dev/null", "iflag=direct", "bs=4096", "count=1");
    resizeFile(id, export.sizeBytes());
    // The loop driver uses the size that the kernel has cached.
    programRunner.run("stat", "--cached=never", file(id).toString());
    programRunner.run("losetup", "--set-capacity", device.disk().path().toString());
    return true;
  }

  private static void resizeFile(DeviceOwnerTag id, long sizeBytes) throws IOException {
    String commands =
        """
        {"execute": "qmp_capabilities"}
        {"execute": "block_resize", "id": 1, "arguments": {"node-name": "volume", "size": %d}}
        """
            .formatted(sizeBytes);
    try (NativeSocket socket = NativeSocket.connect(monitor(id));
        BufferedReader replies =
            new BufferedReader(Channels.newReader(socket, StandardCharsets.UTF_8))) {
      socket.write(StandardCharsets.UTF_8.encode(commands));
      for (int lines = 0; lines < MONITOR_LINES_MAX; lines++) {
        JsonNode reply =
            Cbor.jsonMapper().readTree(Objects.requireNonNullElse(replies.readLine(), "{}"));
        if (reply.has("error"))
          throw new IOException(DAEMON + ": " + reply.at("/error/desc").asText());
        if (reply.has("id")) return;
      }
    }
    throw new IOException(DAEMON + " did not confirm the new size");
  }

  /** Stops the daemon first, because closing the loop device could wait for a dead server. */
  @Override
  public void destroyDevice(AttachedDevice device) throws IOException, InterruptedException {
    daemon(device.id()).ifPresent(ProcessHandle::destroyForcibly);
    if (device.exists()) programRunner.run("losetup", "--detach", device.disk().path().toString());
    stopDaemon(device.id());
  }

  /** The daemon caches nothing, so killing it loses no completed write. */
  private void stopDaemon(DeviceOwnerTag id) throws IOException, InterruptedException {
    daemon(id).ifPresent(ProcessHandle::destroyForcibly);
    programRunner.succeeds("umount", "--lazy", "--no-canonicalize", file(id).toString());
    for (Path file : List.of(monitor(id), pidFile(id), file(id))) Files.deleteIfExists(file);
  }

  /** Includes daemons that have no loop device because a server was killed while creating it. */
  private static List<DeviceOwnerTag> daemons(String owner, String volume) throws IOException {
    try (Stream<Path> files = Files.list(DIRECTORY)) {
      return files
          .flatMap(file -> DeviceOwnerTag.parse(file.getFileName().toString()).stream())
          .filter(id -> id.owner().equals(owner) && id.volume().equals(volume))
          .toList();
    }
  }

  private static Optional<ProcessHandle> daemon(DeviceOwnerTag id) throws IOException {
    try {
      String pid = Files.readString(pidFile(id)).strip();
      byte[] arguments = Files.readAllBytes(Path.of("/proc", pid, "cmdline"));
      boolean isDaemon = new String(arguments, StandardCharsets.UTF_8).contains(id.encode());
      return isDaemon ? ProcessHandle.of(Long.parseLong(pid)) : Optional.empty();
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  private static Path file(DeviceOwnerTag id) {
    return DIRECTORY.resolve(id.encode());
  }

  private static Path pidFile(DeviceOwnerTag id) {
    return DIRECTORY.resolve(id.serial() + ".pid");
  }

  private static Path monitor(DeviceOwnerTag id) {
    return DIRECTORY.resolve(id.serial() + ".qmp");
  }
}

package io.backstay.archive.guestfs;

import io.backstay.files.GuestPaths;
import io.backstay.platform.BackgroundTask;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running libguestfs appliance: a small virtual machine whose kernel mounts the file systems of
 * one point, and so replays their journals. We control it through guestfish's stdin.
 *
 * <p>The regular commands of guestfish cannot skip the holes of a file, and cannot be interrupted.
 * So files are read by shell scripts in the appliance, whose output is fetched in pieces. Readers
 * take turns after each piece, and one that stops reading does not hold up the others.
 *
 * <p>If the archive is killed, the kernel kills guestfish, and libguestfs's own watchdog kills
 * QEMU. Thread-safe.
 */
final class GuestfsAppliance implements Closeable {
  /** The point's disk in the appliance. Append a number for a partition. */
  static final String DISK = "/dev/disk/guestfs/point";

  /** Scripts see this directory where the commands of guestfish see "/". */
  static final String ROOT = "/sysroot";

  private static final Logger LOG = LoggerFactory.getLogger(GuestfsAppliance.class);

  /** A boot with working KVM takes a few seconds. */
  private static final Duration KVM_BOOT_TIMEOUT = Duration.ofSeconds(30);

  private static final int MEMORY_MIB = 768;
  private static final int PIECE_BYTES = 4 << 20;
  private static final int RESPONSE_BYTES_MAX = PIECE_BYTES + 1024;

  /**
   * Kernel options that halve the work of an emulated processor. With fixed addresses, QEMU can
   * reuse its translations of programs; and it emulates "fast" string copies one byte at a time.
   */
  private static final String EMULATED = "norandmaps clearcpuid=erms,fsrm";

  /** guestfish would take the rest of a longer line for another command. */
  private static final int LINE_CHARACTERS_MAX = 8000;

  private static final int SCRIPT_BYTES_PER_LINE = 1900;

  /** The appliance does not activate a volume group by itself if it has other disks. */
  private static final String MOUNT =
      """
      mkdir %1$s; [ -e %4$s ] || lvm lvchange -ay -K %4$s
      mount -t %2$s -o ro,nodev,noexec%3$s %4$s %1$s || { dmesg -t | tail -n 3 >&2; false; }\
      """;

  private final ProcessSandbox.SandboxedProcess guestfish;
  private final CloseableLock lock = new CloseableLock();

  /** Ends each answer. The appliance never sees it, so no file can imitate it. */
  private final String boundary;

  private final Map<String, String> mounts = new HashMap<>();
  private long names;

  /** A script has failed, but the appliance still works. */
  static final class ScriptException extends IOException {
    private static final long serialVersionUID = 1L;

    ScriptException(String reason) {
      super(reason);
    }
  }

  private GuestfsAppliance(ProcessSandbox.SandboxedProcess guestfish, String boundary) {
    this.guestfish = guestfish;
    this.boundary = boundary;
  }

  /** How QEMU runs the appliance: on the host's processor, or emulated. */
  enum Accelerator {
    KVM,
    TCG;

    static Accelerator detect() {
      return Files.isWritable(ProcessSandbox.KVM) ? KVM : TCG;
    }
  }

  /**
   * Boots an appliance, and falls back to emulation if it hangs with KVM. Some hosts that are VMs
   * themselves have /dev/kvm, but cannot run an ordinary kernel with it.
   *
   * @param disk is written to when a journal is replayed
   */
  static GuestfsAppliance start(
      Env env, ProcessSandbox user, Path image, Path disk, int sectorBytes, Accelerator preferred)
      throws IOException, InterruptedException {
    if (preferred == Accelerator.KVM) {
      GuestfsAppliance appliance = launch(env, user, image, Accelerator.KVM);
      if (appliance.bootWithin(KVM_BOOT_TIMEOUT, env, disk, sectorBytes)) return appliance;
      LOG.warn(
          "the libguestfs appliance did not boot with KVM in {} s; falling back to emulation",
          KVM_BOOT_TIMEOUT.toSeconds());
    }
    GuestfsAppliance appliance = launch(env, user, image, Accelerator.TCG);
    appliance.boot(disk, sectorBytes);
    return appliance;
  }

  private static GuestfsAppliance launch(
      Env env, ProcessSandbox user, Path image, Accelerator accelerator)
      throws IOException, InterruptedException {
    String scratch = user.createScratchDirectory().toString();
    Map<String, String> environment =
        Map.of(
            "LIBGUESTFS_BACKEND",
            "direct",
            "LIBGUESTFS_BACKEND_SETTINGS",
            accelerator == Accelerator.KVM ? "" : "force_tcg",
            "LIBGUESTFS_PATH",
            image.toString(),
            "LIBGUESTFS_MEMSIZE",
            Integer.toString(MEMORY_MIB),
            "LIBGUESTFS_APPEND",
            accelerator == Accelerator.KVM ? "" : EMULATED,
            "LIBGUESTFS_CACHEDIR",
            scratch,
            "TMPDIR",
            scratch,
            "XDG_RUNTIME_DIR",
            scratch);
    return new GuestfsAppliance(
        user.startVm(env, "guestfish", environment),
        "%016x%016x".formatted(env.random().nextLong(), env.random().nextLong()));
  }

  /** Returns false if the boot timed out, in which case the appliance has been killed. */
  private boolean bootWithin(Duration timeout, Env env, Path disk, int sectorBytes)
      throws IOException, InterruptedException {
    WakeSignal ended = env.newSignal();
    BackgroundTask booting =
        new BackgroundTask(
            "boot the appliance",
            () -> {
              try {
                boot(disk, sectorBytes);
              } catch (InterruptedException e) {
                throw interrupted();
              } finally {
                ended.signal();
              }
            },
            env);
    boolean isBooted = false;
    try {
      if (ended.await(timeout)) {
        booting.await();
        isBooted = true;
      }
      return isBooted;
    } finally {
      if (!isBooted) close();
    }
  }

  private void boot(Path disk, int sectorBytes) throws IOException, InterruptedException {
    call(
        "add-drive %s format:raw label:point cachemode:unsafe blocksize:%d"
            .formatted(literal(disk.toString()), sectorBytes),
        "run",
        "debug sh \"mount -t tmpfs none %s\"".formatted(ROOT));
  }

  /** Mounts a file system unless that has been done, and returns its directory below the root. */
  String mount(String device, String type) throws IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      if (mounts.containsKey(device)) return mounts.get(device);
      String directory = "/" + names++;
      String options =
          switch (type) {
            case "xfs" -> ",nouuid"; // An LVM snapshot has the UUID of its origin.
            case "btrfs" -> ",subvolid=5"; // The top level, which contains all subvolumes.
            default -> "";
          };
      runScript(MOUNT.formatted(ROOT + directory, shellQuote(type), options, shellQuote(device)));
      mounts.put(device, directory);
      return directory;
    }
  }

  /**
   * Asks a question such as "is-dir", which is much faster than a script.
   *
   * @return false also if the path does not exist
   */
  boolean testPath(String question, String path) throws IOException, InterruptedException {
    return Boolean.parseBoolean(runPathCommand(question, path));
  }

  /** The result of a guestfish command that takes a path. */
  String runPathCommand(String command, String path) throws IOException, InterruptedException {
    // The dash lets guestfish continue after an error; the ping ends it if the appliance has died.
    String response =
        GuestPaths.decode(call("-%s %s".formatted(command, literal(path)), "ping-daemon"));
    if (response.isEmpty())
      throw new IOException(
          "a directory in the path is damaged, or cannot be read from the archive");
    return response.substring(0, response.length() - 1);
  }

  /** Runs a shell script, and returns its output of at most {@link #PIECE_BYTES}. */
  byte[] runScript(String script) throws IOException, InterruptedException {
    byte[] bytes =
        GuestPaths.encode(
            "cd %s; (%s\n) >out 2>err || { echo exit code $? >>err; tail -c 4096 err; }"
                .formatted(ROOT, script));
    List<String> commands = new ArrayList<>();
    for (int at = 0; at < bytes.length; at += SCRIPT_BYTES_PER_LINE)
      commands.add(
          (at == 0 ? "write /script " : "write-append /script ")
              + literal(
                  Arrays.copyOfRange(
                      bytes, at, Math.min(bytes.length, at + SCRIPT_BYTES_PER_LINE))));
    commands.add("debug sh \". %s/script\"".formatted(ROOT));
    try (var _ = lock.acquireInterruptibly()) {
      String errors = GuestPaths.decode(call(commands.toArray(String[]::new)));
      if (!errors.isBlank())
        throw new ScriptException(new ProcessSandbox.ExitStatus(1, errors).reason());
      return call("download /out -");
    }
  }

  /** Starts a shell script whose output can have any length. */
  ScriptOutput startScript(String script) throws IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      return new ScriptOutput(script, "%s/%d".formatted(ROOT, names++));
    }
  }

  /** The output of a script. It waits in a pipe, which a sleeping process keeps open. */
  final class ScriptOutput extends InputStream {
    private final String name;
    private ByteBuffer piece;
    private boolean isEnded;

    private ScriptOutput(String script, String name) throws IOException, InterruptedException {
      this.name = name;
      // The substitution ends when 'sleep' has closed its stdout, and by then it has the pipe.
      fetch(
          "echo $({ (%s\n); echo $? >&2; } 2>%2$s.err | exec sleep infinity >&- 2>&- & echo $!) >%2$s.pid;"
              .formatted(script, name));
    }

    private void fetch(String before) throws IOException, InterruptedException {
      piece =
          ByteBuffer.wrap(
              runScript(
                  "%s read pid <%s.pid; exec dd if=/proc/$pid/fd/0 bs=%d count=1 iflag=fullblock status=none"
                      .formatted(before, name, PIECE_BYTES)));
    }

    /** False at the end of the output. */
    private boolean fill() throws IOException {
      try {
        if (!piece.hasRemaining() && piece.limit() == PIECE_BYTES) fetch("");
        return piece.hasRemaining();
      } catch (InterruptedException e) {
        throw interrupted();
      }
    }

    @Override
    public int read() throws IOException {
      return fill() ? piece.get() & 0xff : -1;
    }

    @Override
    public int read(byte[] into, int offset, int lengthMax) throws IOException {
      if (lengthMax == 0) return 0;
      if (!fill()) return -1;
      int length = Math.min(lengthMax, piece.remaining());
      piece.get(into, offset, length);
      return length;
    }

    /** Skips the rest of the output, and tells how the script has ended. */
    ProcessSandbox.ExitStatus awaitExit() throws IOException, InterruptedException {
      transferTo(OutputStream.nullOutputStream());
      String errors = GuestPaths.decode(end()).stripTrailing();
      int last = errors.lastIndexOf('\n') + 1;
      return errors.substring(last).matches("\\d{1,3}")
          ? new ProcessSandbox.ExitStatus(
              Integer.parseInt(errors.substring(last)), errors.substring(0, last))
          : new ProcessSandbox.ExitStatus(-1, errors);
    }

    private byte[] end() throws IOException, InterruptedException {
      isEnded = true;
      return runScript(
          "read pid <%1$s.pid; kill $pid; tail -c 65536 %1$s.err; exec rm %1$s.*".formatted(name));
    }

    @Override
    public void close() throws IOException {
      try {
        if (!isEnded && isAlive()) end();
      } catch (InterruptedException e) {
        throw interrupted();
      }
    }
  }

  private static InterruptedIOException interrupted() {
    Thread.currentThread().interrupt();
    return new InterruptedIOException("reading from the libguestfs appliance");
  }

  /** Returns what the commands print. If one of them fails, the appliance ends. */
  private byte[] call(String... commands) throws IOException, InterruptedException {
    for (String command : commands)
      if (command.length() > LINE_CHARACTERS_MAX) throw new IOException("the path is too long");
    try (var _ = lock.acquireInterruptibly()) {
      try {
        String lines = "%s\necho %s\n".formatted(String.join("\n", commands), boundary);
        guestfish.stdin().write(lines.getBytes(StandardCharsets.US_ASCII));
        guestfish.stdin().flush();
        return readResponse();
      } catch (IOException | InterruptedException | RuntimeException e) {
        close();
        throw e;
      }
    }
  }

  private byte[] readResponse() throws IOException, InterruptedException {
    byte[] end = (boundary + "\n").getBytes(StandardCharsets.US_ASCII);
    byte[] bytes = new byte[1 << 12];
    for (int size = 0; size < RESPONSE_BYTES_MAX; ) {
      if (size == bytes.length)
        bytes = Arrays.copyOf(bytes, Math.min(32 * size, RESPONSE_BYTES_MAX));
      int read = guestfish.stdout().read(bytes, size, bytes.length - size);
      if (read < 0)
        throw new IOException("libguestfs has ended: " + guestfish.awaitExit().reason());
      size += read;
      if (size >= end.length && Arrays.equals(bytes, size - end.length, size, end, 0, end.length))
        return Arrays.copyOf(bytes, size - end.length);
    }
    throw new IOException("an answer of the libguestfs appliance is too long");
  }

  /** One word for the shell. */
  static String shellQuote(String text) {
    return "'" + text.replace("'", "'\\''") + "'";
  }

  /** One word for guestfish. */
  private static String literal(String text) {
    return literal(GuestPaths.encode(text));
  }

  private static String literal(byte[] bytes) {
    StringBuilder text = new StringBuilder("\"");
    for (byte b : bytes)
      if (b == '/' || (b > 0 && Character.isLetterOrDigit(b))) text.append((char) b);
      else text.append("\\x").append(HexFormat.of().toHexDigits(b));
    return text.append('"').toString();
  }

  boolean isAlive() {
    return guestfish.isAlive();
  }

  @Override
  public void close() throws IOException {
    guestfish.close();
  }
}

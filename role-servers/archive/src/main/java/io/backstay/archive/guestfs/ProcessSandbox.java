package io.backstay.archive.guestfs;

import io.backstay.device.ProgramRunner;
import io.backstay.files.GuestPaths;
import io.backstay.platform.Env;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the programs that read one point's file systems. A malicious guest can craft a file system
 * that exploits these programs, so they run under a user id that owns nothing on this host and that
 * differs for each open point. Only root can switch users; for anyone else, the programs run as the
 * calling user. They have no network, a low priority, and limits on memory and CPU time. A program
 * is killed when the thread that started it ends.
 */
final class ProcessSandbox {
  static final String SCRATCH = "vm";

  /** Start of the id range that systemd also uses for dynamic users. */
  private static final int FIRST_ID = 61184;

  private static final int IDS = 4336;
  private static final int LINE_BYTES_MAX = 1 << 16;
  private static final int ERROR_BYTES_MAX = 1 << 16;
  private static final int REASON_CHARACTERS_MAX = 1000;

  /** Enough for an appliance, and for 7-Zip with ten million files. */
  private static final long MEMORY_BYTES_MAX = 4L << 30;

  /** Enough to copy terabytes. A program that loops without output is stopped much sooner. */
  private static final Duration CPU_TIME_MAX = Duration.ofHours(12);

  private static final Logger LOG = LoggerFactory.getLogger(ProcessSandbox.class);

  /** Decodes octal escapes. Java cannot pass arbitrary bytes, and in the C locale only ASCII. */
  private static final String UNESCAPE =
      "for a do shift; set -- \"$@\" \"$(printf %b \"$a\")\"; done; exec \"$@\"";

  static final Path KVM = Path.of("/dev/kvm");

  private final ProgramRunner programRunner;
  private final Path directory;
  private final Optional<Integer> id;
  private final List<String> isolation;
  private final Set<Process> running = ConcurrentHashMap.newKeySet();

  private ProcessSandbox(ProgramRunner programRunner, Path directory, Optional<Integer> id)
      throws IOException, InterruptedException {
    this.programRunner = programRunner;
    this.directory = directory;
    this.id = id;
    this.isolation = withoutNetwork();
  }

  /** The command that starts a program in an empty network namespace, if the host permits that. */
  private List<String> withoutNetwork() throws IOException, InterruptedException {
    List<String> options =
        id.isPresent() ? List.of("--net") : List.of("--map-current-user", "--net");
    if (programRunner.succeeds(
        "unshare", Stream.concat(options.stream(), Stream.of("true")).toArray(String[]::new)))
      return Stream.concat(Stream.of(programRunner.resolveExecutable("unshare")), options.stream())
          .toList();
    LOG.warn(
        "this host permits no network namespaces, so the readers of files can use the network");
    return List.of();
  }

  /**
   * @param directory an owner-only directory, which the programs may then enter but not change
   * @param number selects the user id
   */
  static ProcessSandbox of(ProgramRunner programRunner, Path directory, long number)
      throws IOException, InterruptedException {
    if (!System.getProperty("user.name").equals("root"))
      return new ProcessSandbox(programRunner, directory, Optional.empty());
    int id = FIRST_ID + (int) (number % IDS);
    Files.setAttribute(directory, "unix:gid", id);
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx--x---"));
    return new ProcessSandbox(programRunner, directory, Optional.of(id));
  }

  boolean usesSeparateUser() {
    return id.isPresent();
  }

  record ExitStatus(int code, String stderr) {
    String reason() {
      String all =
          stderr
              .lines()
              .map(String::strip)
              .filter(line -> !line.isEmpty())
              .collect(Collectors.joining("; "));
      return all.isEmpty()
          ? "exit code " + code
          : all.substring(0, Math.min(all.length(), REASON_CHARACTERS_MAX));
    }
  }

  interface LineConsumer {
    void accept(String line) throws IOException;
  }

  /**
   * Runs a program to completion.
   *
   * @param lines receives each line that it prints to stdout
   */
  ExitStatus run(LineConsumer lines, String program, String... arguments)
      throws IOException, InterruptedException {
    try (SandboxedProcess started = start(program, List.of(arguments))) {
      for (Optional<String> line; (line = started.readLine()).isPresent(); )
        lines.accept(line.get());
      return started.awaitExit();
    }
  }

  SandboxedProcess start(String program, List<String> arguments) throws IOException {
    ProcessBuilder builder = builder(program, arguments, "--clear-groups");
    Process process = builder.start();
    process.getOutputStream().close();
    return new SandboxedProcess(process, builder);
  }

  /**
   * Starts a program that runs a virtual machine. It may use KVM, reads its stdin, and outlives the
   * calling thread.
   */
  SandboxedProcess startVm(Env env, String program, Map<String, String> environment)
      throws IOException, InterruptedException {
    int kvm = Files.exists(KVM) ? (Integer) Files.getAttribute(KVM, "unix:gid") : 0;
    ProcessBuilder builder =
        builder(program, List.of(), kvm == 0 ? "--clear-groups" : "--groups=" + kvm);
    builder.environment().putAll(environment);
    return new SandboxedProcess(startLongLived(env, builder), builder);
  }

  /** The kernel signals a child when the thread that started it ends, so that thread must stay. */
  static Process startLongLived(Env env, ProcessBuilder builder)
      throws IOException, InterruptedException {
    CompletableFuture<Process> started = new CompletableFuture<>();
    env.startPlatformThread(
        "keep a program",
        () -> {
          try {
            Process process = builder.start();
            started.complete(process);
            process.waitFor();
          } catch (IOException | InterruptedException | RuntimeException e) {
            started.completeExceptionally(e);
          }
        });
    try {
      return started.get();
    } catch (ExecutionException e) {
      throw new IOException("cannot start %s: %s".formatted(builder.command(), e.getCause()), e);
    }
  }

  /** Creates the only directory in which the programs may write. */
  Path createScratchDirectory() throws IOException {
    // The name is short, because the path of a socket in it is limited to 107 bytes.
    Path scratch = Files.createDirectories(directory.resolve(SCRATCH));
    if (id.isPresent()) Files.setAttribute(scratch, "unix:uid", id.get());
    return scratch;
  }

  private ProcessBuilder builder(String program, List<String> arguments, String groups)
      throws IOException {
    List<String> command = new ArrayList<>(isolation);
    command.addAll(
        List.of(
            programRunner.resolveExecutable("prlimit"),
            "--data=" + MEMORY_BYTES_MAX,
            "--cpu=" + CPU_TIME_MAX.toSeconds(),
            "--core=0"));
    command.addAll(
        List.of(
            programRunner.resolveExecutable("nice"),
            programRunner.resolveExecutable("setpriv"),
            "--no-new-privs",
            "--pdeathsig=KILL"));
    id.ifPresent(user ->
        command.addAll(
            List.of(
                "--reuid=" + user,
                "--regid=" + user,
                groups,
                "--inh-caps=-all",
                "--bounding-set=-all")));
    boolean isAscii = arguments.stream().flatMapToInt(String::chars).allMatch(c -> c < 0x80);
    if (!isAscii) command.addAll(List.of("/bin/sh", "-c", UNESCAPE, "sh"));
    command.add(programRunner.resolveExecutable(program));
    for (String argument : arguments) command.add(isAscii ? argument : escaped(argument));
    Path errors = Files.createTempFile(directory, "", ".stderr");
    ProcessBuilder builder =
        new ProcessBuilder(command).directory(directory.toFile()).redirectError(errors.toFile());
    builder.environment().clear();
    builder.environment().put("TZ", "UTC");
    builder.environment().put("LC_ALL", "C.UTF-8");
    builder.environment().put("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
    return builder;
  }

  private static String escaped(String argument) {
    StringBuilder text = new StringBuilder();
    for (byte b : GuestPaths.encode(argument)) text.append("\\0%03o".formatted(b & 0xff));
    return text.toString();
  }

  void killAll() {
    running.forEach(ProcessSandbox::kill);
  }

  private static void kill(Process process) {
    if (!process.isAlive()) return; // Its pid may belong to another process by now.
    List<ProcessHandle> children = process.descendants().toList();
    process.toHandle().destroyForcibly();
    children.forEach(ProcessHandle::destroyForcibly);
  }

  /** A running program. Closing it kills it and its children. */
  final class SandboxedProcess implements Closeable {
    private final Process process;
    private final Path errors;
    private final byte[] buffer = new byte[LINE_BYTES_MAX];
    private int from;
    private int to;

    private SandboxedProcess(Process process, ProcessBuilder builder) {
      this.process = process;
      this.errors = builder.redirectError().file().toPath();
      running.add(process);
    }

    boolean isAlive() {
      return process.isAlive();
    }

    OutputStream stdin() {
      return process.getOutputStream();
    }

    /** Its stdout. Use either this or {@link #readLine}. */
    InputStream stdout() {
      return process.getInputStream();
    }

    /**
     * The next line; empty at the end. A carriage return does not end a line, because names can
     * contain one. A line of more than 64 KiB loses its middle.
     */
    Optional<String> readLine() throws IOException {
      for (int at = from; ; at++) {
        if (at == to) {
          System.arraycopy(buffer, from, buffer, 0, to - from);
          at -= from;
          from = 0;
          // Keep the beginning of an overlong line, and overwrite the rest.
          if (at == buffer.length) at = buffer.length / 2;
          int read = stdout().read(buffer, at, buffer.length - at);
          to = at + Math.max(0, read);
          if (read < 0) return Optional.empty();
        }
        if (buffer[at] != '\n') continue;
        byte[] line = Arrays.copyOfRange(buffer, from, at);
        from = at + 1;
        return Optional.of(GuestPaths.decode(line));
      }
    }

    ExitStatus awaitExit() throws IOException, InterruptedException {
      int exit = process.waitFor();
      try (InputStream printed = Files.newInputStream(errors)) {
        return new ExitStatus(exit, GuestPaths.decode(printed.readNBytes(ERROR_BYTES_MAX)));
      }
    }

    @Override
    public void close() throws IOException {
      kill(process);
      process.destroyForcibly(); // Also closes its pipes.
      running.remove(process);
      Files.deleteIfExists(errors);
    }
  }
}

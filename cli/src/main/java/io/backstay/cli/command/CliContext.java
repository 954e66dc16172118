package io.backstay.cli.command;

import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.GroupClient;
import io.backstay.device.ProgramRunner;
import io.backstay.host.LocalGroup;
import io.backstay.host.attach.AttachmentRegistry;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ServerSystemUser;
import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/** A command's context: common options, streams, environment variables and clock. */
public final class CliContext {
  private final InputStream in;
  private final PrintStream out;
  private final PrintStream err;
  private final Map<String, String> environment;
  private final Env env;
  private OutputFormat format = OutputFormat.TEXT;
  private Optional<Path> directory = Optional.empty();
  private Optional<LocalGroup> local = Optional.empty();

  public CliContext(
      InputStream in, PrintStream out, PrintStream err, Map<String, String> environment, Env env) {
    this.in = in;
    this.out = out;
    this.err = err;
    this.environment = environment;
    this.env = env;
  }

  public void setFormat(OutputFormat chosen) {
    format = chosen;
  }

  public void setDirectory(Path chosen) {
    directory = Optional.of(chosen);
  }

  public Output output() {
    return new Output(out, err, format);
  }

  public InputStream in() {
    return in;
  }

  public PrintStream out() {
    return out;
  }

  public PrintStream err() {
    return err;
  }

  public Env env() {
    return env;
  }

  /** The user who typed the command, even under sudo. */
  public String user() {
    return environment.getOrDefault("SUDO_USER", System.getProperty("user.name"));
  }

  /** The search path for programs. */
  public String searchPath() {
    return environment.getOrDefault("PATH", "");
  }

  /** The value of --dir. */
  public Optional<Path> directoryOption() {
    return directory;
  }

  public boolean isDebugEnabled() {
    return environment.containsKey("BACKSTAY_DEBUG");
  }

  public ProcessLauncher launcher() {
    return ProcessLauncher.fromCurrentProcess();
  }

  /** The value of --dir, else BACKSTAY_DIR, else a path below XDG_DATA_HOME or ~/.local/share. */
  public GroupLayout layout() {
    return new GroupLayout(directory.or(this::fromEnvironment).orElseGet(this::defaultDirectory));
  }

  /** Whether a command in a fresh login shell would find the group without --dir. */
  public boolean isDefaultDirectory() {
    // The package's launcher sets BACKSTAY_DIR for root.
    Path found =
        fromEnvironment()
            .filter(ServerSystemUser.PACKAGED_GROUP::equals)
            .orElseGet(this::defaultDirectory);
    return layout().equals(new GroupLayout(found));
  }

  private Optional<Path> fromEnvironment() {
    return Optional.ofNullable(environment.get("BACKSTAY_DIR"))
        .filter(dir -> !dir.isBlank())
        .map(Path::of);
  }

  private Path defaultDirectory() {
    String share = environment.get("XDG_DATA_HOME");
    String home = environment.getOrDefault("HOME", System.getProperty("user.home"));
    Path above = share == null || share.isBlank() ? Path.of(home, ".local/share") : Path.of(share);
    return above.resolve("backstay");
  }

  /**
   * The running group in the directory.
   *
   * @throws BackstayException see {@link LocalGroup#requireRunning}
   */
  public GroupConfigFile requireRunningGroup() throws BackstayException, IOException {
    return localGroup().requireRunning();
  }

  /** Whether stderr is a terminal. */
  public boolean isStderrTerminal() {
    return isTerminal(2);
  }

  /** Whether stdin is a terminal, so that a person can answer questions. */
  public boolean isInteractive() {
    return isTerminal(0);
  }

  /** Whether another program reads stdout. */
  public boolean isStdoutPiped() {
    return descriptorTarget(1).startsWith("pipe:");
  }

  private boolean isTerminal(int descriptor) {
    if ("dumb".equals(environment.get("TERM"))) return false;
    String file = descriptorTarget(descriptor);
    return file.startsWith("/dev/pts/") || file.startsWith("/dev/tty");
  }

  private static String descriptorTarget(int descriptor) {
    try {
      return Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString();
    } catch (IOException e) {
      return "";
    }
  }

  /** The group in the directory, running or not. Stays connected until {@link #disconnect}. */
  public LocalGroup localGroup() {
    if (local.isEmpty()) local = Optional.of(openGroup());
    return local.get();
  }

  /** Like {@link #localGroup}, but opens separate connections. */
  LocalGroup openGroup() {
    return new LocalGroup(
        layout(),
        launcher(),
        env,
        "backstay up" + directory.map(chosen -> " --dir " + chosen).orElse(""));
  }

  /**
   * The API of the running group.
   *
   * @throws BackstayException see {@link LocalGroup#requireRunning}
   */
  public GroupClient client() throws BackstayException, IOException {
    return localGroup().client();
  }

  /** The group's attached volumes on this host, whether or not the group is running. */
  public AttachmentRegistry attachments() throws BackstayException, IOException {
    return new AttachmentRegistry(
        layout(), localGroup().readGroupFile(), new ProgramRunner(searchPath()), env);
  }

  /** Called when a command has ended. */
  public void disconnect() {
    local.ifPresent(LocalGroup::close);
    local = Optional.empty();
  }

  /** Prints a progress message to stderr, with times in the local time zone. */
  public void printProgress(String message) {
    output().printMessage("backstay: " + UnitFormat.localizeTimes(message));
  }
}

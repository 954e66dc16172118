package io.backstay.e2e;

import io.backstay.fake.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Debian hosts, each with systemd and its own address and disk, which system-tests/rigs/hosts boots
 * on this host. They can see the local build.
 */
final class RealHosts implements AutoCloseable {

  /** All hosts share one network, so tests take turns. */
  private static final Semaphore NETWORK = new Semaphore(1);

  private final Path script;
  private final Path launcher;
  private final Path scratch;
  private final boolean seeBuild;
  private Optional<Path> made = Optional.empty();
  private final String packages;
  private final String name = "backstay-test-" + ProcessHandle.current().pid();

  private RealHosts(Path root, Path scratch, boolean seeBuild, String packages) {
    this.packages = packages;
    this.seeBuild = seeBuild;
    this.script = root.resolve("system-tests/rigs/hosts");
    this.launcher = Path.of(System.getProperty("backstay.launcher", root + "/backstay"));
    this.scratch = scratch;
  }

  /** Hosts with Backstay. */
  static RealHosts up(Path scratch, String... hosts) throws IOException, InterruptedException {
    return up(scratch, true, "", hosts);
  }

  /** Hosts on which nothing is installed. */
  static RealHosts fresh(Path scratch, String... hosts) throws IOException, InterruptedException {
    return up(scratch, false, "", hosts);
  }

  /**
   * Hosts without Backstay, but with other software.
   *
   * @param packages Debian packages, separated by spaces
   */
  static RealHosts withPackages(Path scratch, String packages, String... hosts)
      throws IOException, InterruptedException {
    return up(scratch, false, packages, hosts);
  }

  private static RealHosts up(Path scratch, boolean seeBuild, String packages, String... hosts)
      throws IOException, InterruptedException {
    Prerequisites.requireRoot();
    Prerequisites.requireTemporal();
    Prerequisites.requirePrograms("debootstrap", "systemd-nspawn", "nft");
    Path root = Path.of(System.getProperty("backstay.root", "..")).toAbsolutePath().normalize();
    RealHosts all = new RealHosts(root, scratch, seeBuild, packages);
    NETWORK.acquire();
    try {
      all.succeed(Stream.concat(Stream.of("up"), Stream.of(hosts)).toArray(String[]::new));
      return all;
    } catch (IOException | InterruptedException | AssertionError e) {
      all.close();
      throw e;
    }
  }

  record CommandResult(String line, int exit, String out, String err) {
    @Override
    public String toString() {
      return "%s%nexit %d%n%s%s".formatted(line, exit, out, err);
    }
  }

  /** Runs shell lines, stopping at the first one that fails. */
  CommandResult run(String host, String... lines) throws IOException, InterruptedException {
    if (!seeBuild) {
      String installed = "set -e\nexport BACKSTAY_NO_TRAINING=1\n" + String.join("\n", lines);
      return call("run", host, "bash", "-c", installed);
    }
    String temporal = System.getenv("BACKSTAY_TEMPORAL");
    String script =
        String.join(
            "\n",
            "set -e",
            "export BACKSTAY_NO_BUILD=1 BACKSTAY_NO_TRAINING=1 BACKSTAY_TEMPORAL=" + temporal,
            "export BACKSTAY_JAVA_OPTS=-XX:TieredStopAtLevel=1 BACKSTAY_JAVA_HOME="
                + System.getProperty("java.home"),
            "backstay() { %s \"$@\"; }".formatted(launcher),
            String.join("\n", lines));
    return call("run", host, "bash", "-c", script);
  }

  /** Like {@link #run}, but all lines must succeed. */
  String succeed(String host, List<String> lines) throws IOException, InterruptedException {
    return succeeded(run(host, lines.toArray(String[]::new)));
  }

  /** Runs system-tests/rigs/hosts with these arguments; it must succeed. */
  void succeed(String... arguments) throws IOException, InterruptedException {
    succeeded(call(arguments));
  }

  private static String succeeded(CommandResult commandResult) {
    if (commandResult.exit() != 0) throw new AssertionError(commandResult.toString());
    return commandResult.out();
  }

  private CommandResult call(String... arguments) throws IOException, InterruptedException {
    List<String> line = new ArrayList<>(List.of(script.toString()));
    line.addAll(Arrays.asList(arguments));
    Path out = Files.createTempFile(scratch, "out", "");
    Path err = Files.createTempFile(scratch, "err", "");
    ProcessBuilder builder =
        new ProcessBuilder(line).redirectOutput(out.toFile()).redirectError(err.toFile());
    builder.environment().put("HOSTS_NAME", name);
    builder.environment().put("HOSTS_PACKAGES", packages);
    if (seeBuild) builder.environment().put("HOSTS_BIND", seen());
    int exit = builder.start().waitFor();
    return new CommandResult(
        arguments[arguments.length - 1], exit, Files.readString(out), Files.readString(err));
  }

  private String seen() {
    return Stream.of(
            launcher.getParent(),
            Path.of(System.getProperty("java.home")),
            Path.of(System.getenv("BACKSTAY_TEMPORAL")).getParent())
        .map(Path::toString)
        .collect(Collectors.joining(" "));
  }

  boolean isUp(String host) throws IOException, InterruptedException {
    return call("list").out().lines().anyMatch(line -> line.startsWith(host + " "));
  }

  /** The path of a running host's file, as seen from this host. It changes with each boot. */
  Path pathOn(String host, String path) throws IOException {
    Path hosts = Path.of("/var", "tmp", name); // system-tests/rigs/hosts
    String pid = Files.readString(hosts.resolve(host).resolve("pid")).strip();
    return Path.of("/proc", pid, "root" + path);
  }

  /** Copies a Debian package of the current build to these hosts, as /backstay.deb. */
  void copyPackage(String... onHosts) throws IOException, InterruptedException {
    for (String host : onHosts)
      succeed("copy", debianPackage().toString(), host + ":/backstay.deb");
  }

  /** Builds the package once, with the caches for a fast start that users get too. */
  Path debianPackage() throws IOException, InterruptedException {
    if (made.isEmpty()) made = Optional.of(makePackage("deb", true));
    return made.get();
  }

  /** The directory with the Debian system that all these hosts start from. */
  Path baseSystem() throws IOException, InterruptedException {
    return Path.of(succeeded(call("root")).strip());
  }

  /**
   * @param format "deb" or "tar"
   */
  Path makePackage(String format, boolean isTrained) throws IOException, InterruptedException {
    Path out = Files.createTempFile(scratch, "package", "");
    ProcessBuilder builder =
        new ProcessBuilder(launcher.toString(), "package", format)
            .redirectOutput(out.toFile())
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    builder.environment().put("BACKSTAY_NO_BUILD", "1");
    builder.environment().put("BACKSTAY_NO_TRAINING", isTrained ? "" : "1");
    if (builder.start().waitFor() != 0) throw new AssertionError("no package was made");
    return Path.of(Files.readString(out).strip());
  }

  @Override
  public void close() throws IOException, InterruptedException {
    try {
      if (made.isPresent()) Files.deleteIfExists(made.get());
      succeed("down");
    } finally {
      NETWORK.release();
    }
  }
}

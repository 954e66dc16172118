package io.backstay.host.group;

import io.backstay.device.AtomicFiles;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.server.ServerProcess;
import io.backstay.wire.Cbor;
import io.backstay.worker.TemporalClientConfig;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Chooses the build of the group's own Temporal server (deployment/temporal), and configures it.
 * Only the group's operators and workers can use the server. SQLite state files are never migrated,
 * so only a build that matches a state file's format may open it.
 */
public final class TemporalServerSetup {
  /** Matches only our build, because the official build cannot require client certificates. */
  private static final Pattern SERVER_VERSION =
      Pattern.compile("-backstay \\(Server ([0-9]+\\.[0-9]+)");

  /** Search attributes for runs in the web UI. The worker also creates missing ones. */
  static final List<String> SEARCH_ATTRIBUTES = List.of("BackstayVolume", "BackstayServer");

  private static final int SECRET_DIGITS = 32;

  private final GroupLayout layout;
  private final ProcessLauncher launch;

  public TemporalServerSetup(GroupLayout layout, ProcessLauncher launch) {
    this.layout = layout;
    this.launch = launch;
  }

  /** The settings that the server reads at startup (settings.go). */
  record Settings(
      String state,
      String namespace,
      List<String> searchAttributes,
      String address,
      String ui,
      String name,
      String authority,
      String certificate,
      String key,
      String members) {}

  public static ProcessSpec processSpec(GroupLayout layout, String binary) {
    List<String> command = new ArrayList<>(List.of(binary));
    command.addAll(ProcessSpec.identifyingArguments(layout, ProcessSpec.TEMPORAL));
    return new ProcessSpec(ProcessSpec.TEMPORAL, command);
  }

  /** The certificate that the server presents to its clients. */
  public static TemporalClientConfig.TlsIdentity tlsIdentity(GroupLayout layout) {
    return new TemporalClientConfig.TlsIdentity(
        layout.certificatesDirectory().resolve(ProcessSpec.TEMPORAL + ".crt"),
        layout.certificatesDirectory().resolve(ProcessSpec.TEMPORAL + ".key"),
        OperatorCredentials.ofFirstHostOperator(layout).ca());
  }

  /**
   * Writes the settings of the server.
   *
   * @return the group, with a secret path for the web UI
   */
  static GroupConfigFile configure(GroupLayout layout, GroupConfigFile group) throws IOException {
    TemporalClientConfig.TlsIdentity tlsIdentity = tlsIdentity(layout);
    GroupConfigFile closed = withSecretPath(layout, group, tlsIdentity.key());
    String address = closed.temporal().address();
    configure(
        layout,
        closed.temporal(),
        closed.hosts().map(hosts -> hosts.listenAddress(address)).orElse(address),
        tlsIdentity,
        layout
            .serverDirectory(group.localCatalogNode().orElseThrow().name())
            .resolve(ServerProcess.TEMPORAL_MEMBERS));
    return closed;
  }

  /**
   * @param layout directory of the state file
   * @param listen IP:port
   * @param members the member list; see {@link ServerProcess#TEMPORAL_MEMBERS}
   */
  public static void configure(
      GroupLayout layout,
      GroupConfigFile.TemporalEndpoint place,
      String listen,
      TemporalClientConfig.TlsIdentity tlsIdentity,
      Path members)
      throws IOException {
    Settings settings =
        new Settings(
            layout.temporalDatabaseFile().toString(),
            place.namespace(),
            SEARCH_ATTRIBUTES,
            listen,
            place.uiUrl(),
            TemporalClientConfig.SERVER_NAME,
            tlsIdentity.authority().toString(),
            tlsIdentity.certificate().toString(),
            tlsIdentity.key().toString(),
            members.toString());
    AtomicFiles.replace(
        layout.serverConfigFile(ProcessSpec.TEMPORAL),
        Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(settings));
  }

  /**
   * The secret path of the web UI. A browser has no certificate, so anybody who knows the link has
   * an operator's rights. The link is stable, so it can be bookmarked.
   */
  private static GroupConfigFile withSecretPath(GroupLayout layout, GroupConfigFile group, Path key)
      throws IOException {
    GroupConfigFile.TemporalEndpoint place = group.temporal();
    if (!URI.create(place.uiUrl()).getPath().isEmpty()) return group;
    String pem = new String(AtomicFiles.readUntrusted(key), StandardCharsets.US_ASCII);
    String secret = Cbor.hash("web UI " + pem).substring(0, SECRET_DIGITS);
    GroupConfigFile closed =
        group.with(
            new GroupConfigFile.TemporalEndpoint(
                place.address(), place.uiUrl() + "/" + secret, place.namespace(), true));
    closed.write(layout);
    return closed;
  }

  /** The build that {@link #ensureBinary} chose. */
  public static Optional<String> recordedBinary(GroupLayout layout) throws IOException {
    Path file = layout.temporalBinaryPathFile();
    return Files.isRegularFile(file)
        ? Optional.of(Files.readString(file).trim()).filter(path -> !path.isEmpty())
        : Optional.empty();
  }

  /**
   * Finds or builds a server that may open the state file, and records the choice. Building takes
   * minutes; progress goes to stderr.
   */
  public void ensureBinary() throws BackstayException, IOException, InterruptedException {
    String binary = install();
    String version = versionOf(binary);
    Path recorded = layout.temporalVersionFile();
    if (Files.exists(layout.temporalDatabaseFile()) && Files.exists(recorded)) {
      String owner = Files.readString(recorded).trim();
      // After an upgrade, keep using the build that created the state file.
      if (!hasFormat(owner, version)) {
        requireSavedBinary(owner, binary, version);
        return;
      }
    }
    AtomicFiles.replace(recorded, version.getBytes(StandardCharsets.UTF_8));
    AtomicFiles.replace(
        layout.temporalBinaryPathFile(), saveBinary(binary).getBytes(StandardCharsets.UTF_8));
  }

  private static boolean hasFormat(String owner, String version) {
    return owner.equals(version) || owner.startsWith(version + ".");
  }

  private void requireSavedBinary(String owner, String binary, String version)
      throws BackstayException, IOException, InterruptedException {
    Optional<String> kept =
        recordedBinary(layout).filter(path -> Files.isExecutable(Path.of(path)));
    if (kept.isEmpty() || !hasFormat(owner, versionOf(kept.get())))
      throw wrongBuildError(binary, version, owner);
  }

  /**
   * Preserves a packaged binary, because a package upgrade would replace it. The group gets a hard
   * link, or a copy if the binary is on another disk. A binary that was built from source, or that
   * cannot be executed from the group's directory, is used in place.
   */
  private String saveBinary(String binary) throws IOException {
    if (installer().isPresent()) return binary;
    Path installed = Path.of(binary);
    Path kept = layout.savedTemporalBinary();
    if (Files.exists(kept) && Files.isSameFile(kept, installed)) return kept.toString();
    Path fresh = kept.resolveSibling(kept.getFileName() + ".new");
    Files.deleteIfExists(fresh);
    try {
      Files.createLink(fresh, installed);
    } catch (IOException | UnsupportedOperationException e) {
      Files.copy(installed, fresh, StandardCopyOption.COPY_ATTRIBUTES);
    }
    if (!Files.isExecutable(fresh)) {
      Files.delete(fresh);
      return binary;
    }
    Files.move(fresh, kept, StandardCopyOption.ATOMIC_MOVE);
    return kept.toString();
  }

  private BackstayException wrongBuildError(String binary, String version, String owner) {
    return ErrorCode.WRONG_STATE
        .exception("the Temporal server's state file belongs to a different build")
        .attempted("open " + layout.temporalDatabaseFile() + " with " + binary)
        .found(
            "the file was created by server version "
                + owner
                + ", but this build is version "
                + version)
        .next(
            "set BACKSTAY_TEMPORAL to a build of server version "
                + owner
                + ", or use your own Temporal server: backstay up --temporal HOST:PORT");
  }

  /** Whether {@link #ensureBinary} would find a server without building one. */
  public boolean isInstalled() throws IOException, InterruptedException {
    try {
      install("--installed");
      return true;
    } catch (BackstayException e) {
      return false;
    }
  }

  private String install(String... options)
      throws BackstayException, IOException, InterruptedException {
    String own = System.getenv("BACKSTAY_TEMPORAL");
    Optional<Path> script = installer();
    if (script.isEmpty()) {
      if (own != null && Files.isExecutable(Path.of(own))) return own;
      throw notInstalledError(
          "deployment/temporal/install.sh was not found in the launcher's directory");
    }
    ProcessBuilder builder =
        new ProcessBuilder(script.get().toString())
            .redirectInput(new java.io.File("/dev/null"))
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    builder.command().addAll(List.of(options));
    builder.environment().put("BACKSTAY_DIR", layout.directory().toString());
    builder
        .environment()
        .put(
            "JAVA_HOME",
            System.getProperty("java.home")); // The script uses the JDK to unzip files.
    Process process = builder.start();
    String answer;
    try (BufferedReader reader =
        new BufferedReader(
            new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
      answer = reader.readLine();
    }
    int exit = process.waitFor();
    if (exit != 0 || answer == null)
      throw notInstalledError("%s ended with %d".formatted(script.get(), exit));
    return answer;
  }

  /** The script that builds the server; empty for a package install, where it is prebuilt. */
  private Optional<Path> installer() {
    return launch
        .source()
        .map(tree -> tree.resolve("deployment/temporal/install.sh"))
        .filter(Files::isRegularFile);
  }

  private static BackstayException notInstalledError(String found) {
    return ErrorCode.UNREACHABLE
        .exception("there is no Temporal server, and none could be installed")
        .attempted("find or build the Temporal server that runs the workflows")
        .found(found)
        .next(
            "set BACKSTAY_TEMPORAL to a binary that was built elsewhere, or use your own"
                + " server: backstay up --temporal HOST:PORT");
  }

  private static String versionOf(String binary)
      throws BackstayException, IOException, InterruptedException {
    Process process = new ProcessBuilder(binary, "--version").redirectErrorStream(true).start();
    process.getOutputStream().close();
    String answer = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    process.waitFor();
    Matcher matcher = SERVER_VERSION.matcher(answer);
    if (!matcher.find())
      throw notInstalledError(
          "%s is not the server that deployment/temporal/install.sh builds; its --version output is: %s"
              .formatted(binary, answer.trim()));
    return matcher.group(1); // Patch releases of version 1.29 do not change the tables.
  }
}

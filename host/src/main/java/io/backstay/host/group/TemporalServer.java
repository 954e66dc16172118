package io.backstay.host.group;

import io.backstay.device.SmallFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.server.ServerProcess;
import io.backstay.wire.Cbor;
import io.backstay.worker.TemporalAccess;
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
 * Only the group's operators and workers can use the server (rule U1). SQLite state files are never
 * migrated, so only a build that matches a state file's format may open it.
 */
public final class TemporalServer {
  /** Matches only our build, because the official build cannot require client certificates. */
  private static final Pattern SERVER_VERSION =
      Pattern.compile("-backstay \\(Server ([0-9]+\\.[0-9]+)");

  /** Search attributes for runs in the web UI. The worker also creates missing ones (rule F3). */
  static final List<String> SEARCH_ATTRIBUTES = List.of("BackstayVolume", "BackstayServer");

  private static final int SECRET_DIGITS = 32;

  private final Layout layout;
  private final Launch launch;

  public TemporalServer(Layout layout, Launch launch) {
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

  public static Member member(Layout layout, String binary) {
    List<String> command = new ArrayList<>(List.of(binary));
    command.addAll(Member.mark(layout, Member.TEMPORAL));
    return new Member(Member.TEMPORAL, command);
  }

  /** The certificate that the server presents to its clients. */
  public static TemporalAccess.Member identity(Layout layout) {
    return new TemporalAccess.Member(
        layout.certificates().resolve(Member.TEMPORAL + ".crt"),
        layout.certificates().resolve(Member.TEMPORAL + ".key"),
        OperatorFiles.of(layout).ca());
  }

  /**
   * Writes the settings of the server.
   *
   * @return the group, with a secret path for the web UI
   */
  static GroupFile configure(Layout layout, GroupFile group) throws IOException {
    TemporalAccess.Member member = identity(layout);
    GroupFile closed = withSecretPath(layout, group, member.key());
    String address = closed.temporal().address();
    configure(
        layout,
        closed.temporal(),
        closed.hosts().map(hosts -> hosts.listening(address)).orElse(address),
        member,
        layout
            .serverDirectory(group.ownNode().orElseThrow().name())
            .resolve(ServerProcess.TEMPORAL_MEMBERS));
    return closed;
  }

  /**
   * @param layout directory of the state file
   * @param listen IP:port
   * @param members the member list; see {@link ServerProcess#TEMPORAL_MEMBERS}
   */
  public static void configure(
      Layout layout,
      GroupFile.TemporalPlace place,
      String listen,
      TemporalAccess.Member member,
      Path members)
      throws IOException {
    Settings settings =
        new Settings(
            layout.temporalState().toString(),
            place.namespace(),
            SEARCH_ATTRIBUTES,
            listen,
            place.uiUrl(),
            TemporalAccess.SERVER_NAME,
            member.authority().toString(),
            member.certificate().toString(),
            member.key().toString(),
            members.toString());
    SmallFile.replace(
        layout.config(Member.TEMPORAL),
        Cbor.json().writerWithDefaultPrettyPrinter().writeValueAsBytes(settings));
  }

  /**
   * The secret path of the web UI. A browser has no certificate, so anybody who knows the link has
   * an operator's rights. The link is stable, so it can be bookmarked.
   */
  private static GroupFile withSecretPath(Layout layout, GroupFile group, Path key)
      throws IOException {
    GroupFile.TemporalPlace place = group.temporal();
    if (!URI.create(place.uiUrl()).getPath().isEmpty()) return group;
    String pem = new String(SmallFile.read(key), StandardCharsets.US_ASCII);
    String secret = Cbor.hash("web UI " + pem).substring(0, SECRET_DIGITS);
    GroupFile closed =
        group.with(
            new GroupFile.TemporalPlace(
                place.address(), place.uiUrl() + "/" + secret, place.namespace(), true));
    closed.write(layout);
    return closed;
  }

  /** The build that {@link #require} chose. */
  public static Optional<String> recordedBinary(Layout layout) throws IOException {
    Path file = layout.temporalBinary();
    return Files.isRegularFile(file)
        ? Optional.of(Files.readString(file).trim()).filter(path -> !path.isEmpty())
        : Optional.empty();
  }

  /**
   * Finds or builds a server that may open the state file, and records the choice. Building takes
   * minutes; progress goes to stderr.
   */
  public void require() throws RefusedException, IOException, InterruptedException {
    String binary = install();
    String version = versionOf(binary);
    Path recorded = layout.temporalVersion();
    if (Files.exists(layout.temporalState()) && Files.exists(recorded)) {
      String owner = Files.readString(recorded).trim();
      // After an upgrade, keep using the build that created the state file (rule N12).
      if (!hasFormat(owner, version)) {
        requireKept(owner, binary, version);
        return;
      }
    }
    SmallFile.replace(recorded, version.getBytes(StandardCharsets.UTF_8));
    SmallFile.replace(layout.temporalBinary(), keep(binary).getBytes(StandardCharsets.UTF_8));
  }

  private static boolean hasFormat(String owner, String version) {
    return owner.equals(version) || owner.startsWith(version + ".");
  }

  private void requireKept(String owner, String binary, String version)
      throws RefusedException, IOException, InterruptedException {
    Optional<String> kept =
        recordedBinary(layout).filter(path -> Files.isExecutable(Path.of(path)));
    if (kept.isEmpty() || !hasFormat(owner, versionOf(kept.get())))
      throw wrongBuild(binary, version, owner);
  }

  /**
   * Preserves a packaged binary, because a package upgrade would replace it. The group gets a hard
   * link, or a copy if the binary is on another disk. A binary that was built from source, or that
   * cannot be executed from the group's directory, is used in place.
   */
  private String keep(String binary) throws IOException {
    if (installer().isPresent()) return binary;
    Path installed = Path.of(binary);
    Path kept = layout.keptTemporal();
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

  private RefusedException wrongBuild(String binary, String version, String owner) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "the Temporal server's state file belongs to a different build")
            .attempted("open " + layout.temporalState() + " with " + binary)
            .found(
                "the file was created by server version "
                    + owner
                    + ", but this build is version "
                    + version)
            .next(
                "set BACKSTAY_TEMPORAL to a build of server version "
                    + owner
                    + ", or use your own Temporal server: backstay up --temporal HOST:PORT"));
  }

  /** Whether {@link #require} would find a server without building one. */
  public boolean isInstalled() throws IOException, InterruptedException {
    try {
      install("--installed");
      return true;
    } catch (RefusedException e) {
      return false;
    }
  }

  private String install(String... options)
      throws RefusedException, IOException, InterruptedException {
    String own = System.getenv("BACKSTAY_TEMPORAL");
    Optional<Path> script = installer();
    if (script.isEmpty()) {
      if (own != null && Files.isExecutable(Path.of(own))) return own;
      throw none("deployment/temporal/install.sh was not found in the launcher's directory");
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
    if (exit != 0 || answer == null) throw none("%s ended with %d".formatted(script.get(), exit));
    return answer;
  }

  /** The script that builds the server; empty for a package install, where it is prebuilt. */
  private Optional<Path> installer() {
    return launch
        .source()
        .map(tree -> tree.resolve("deployment/temporal/install.sh"))
        .filter(Files::isRegularFile);
  }

  private static RefusedException none(String found) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.UNREACHABLE, "there is no Temporal server, and none could be installed")
            .attempted("find or build the Temporal server that runs the workflows")
            .found(found)
            .next(
                "set BACKSTAY_TEMPORAL to a binary that was built elsewhere, or use your own"
                    + " server: backstay up --temporal HOST:PORT"));
  }

  private static String versionOf(String binary)
      throws RefusedException, IOException, InterruptedException {
    Process process = new ProcessBuilder(binary, "--version").redirectErrorStream(true).start();
    process.getOutputStream().close();
    String answer = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    process.waitFor();
    Matcher matcher = SERVER_VERSION.matcher(answer);
    if (!matcher.find())
      throw none(
          "%s is not the server that deployment/temporal/install.sh builds; its --version output is: %s"
              .formatted(binary, answer.trim()));
    return matcher.group(1); // Patch releases of version 1.29 do not change the tables.
  }
}

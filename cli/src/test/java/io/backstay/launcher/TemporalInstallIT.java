package io.backstay.launcher;

import static io.backstay.launcher.ScriptRunner.executable;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.backstay.launcher.ScriptRunner.Outcome;
import io.backstay.launcher.ScriptRunner.RunningScript;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs deployment/temporal/install.sh with a fake Go that writes a server immediately. */
class TemporalInstallIT {
  private static final Path ROOT =
      Path.of(System.getProperty("backstay.root", "..")).toAbsolutePath();
  private static final String PINNED = "temporal version 1-backstay (Server 1.29.7, UI 2)";

  @TempDir Path temp;
  private Path cache;
  private Path path;
  private HttpServer server;

  @AfterEach
  void stopServer() {
    if (server != null) server.stop(0);
  }

  @BeforeEach
  void makeGo() throws IOException {
    cache = temp.resolve("cache");
    path = temp.resolve("path");
    go(PINNED);
  }

  @Test
  void theServerIsBuiltOnceAndFoundAfterwards() throws IOException {
    Outcome first = script().run();
    Outcome second = script().run();

    assertThat(first.code()).isZero();
    assertThat(first.out().strip()).isEqualTo(installed().toString());
    assertThat(first.err()).contains("building the Temporal server");
    assertThat(second.out()).isEqualTo(first.out());
    assertThat(second.err()).isEmpty();
    assertThat(goRuns()).isEqualTo(1);
    try (Stream<Path> left = Files.list(installed().getParent())) {
      assertThat(left.map(file -> file.getFileName().toString()))
          .containsExactlyInAnyOrder("lock", "temporal");
    }
  }

  @Test
  void twoConcurrentCallersBuildOnce() throws IOException {
    RunningScript one = script().start();
    RunningScript other = script().start();

    assertThat(ScriptRunner.finish(one).out()).isEqualTo(ScriptRunner.finish(other).out());
    assertThat(goRuns()).isEqualTo(1);
  }

  @Test
  void aGoBuildLeftByAKilledCallerIsAdopted() throws IOException {
    Path left = installed().resolveSibling(".build.killed");
    executable(left.resolve("bin/temporal"), "#!/bin/bash", "echo '" + PINNED + "'");
    Outcome outcome = script().run();

    assertThat(outcome.out().strip()).isEqualTo(installed().toString());
    assertThat(temp.resolve("go-runs")).doesNotExist();
    assertThat(left).doesNotExist();
  }

  @Test
  void temporalsStockBuildIsNeverInstalled() throws IOException {
    go("temporal version 2 (Server 1.29.7, UI 2)");
    Outcome outcome = script().run();

    assertThat(outcome.code()).isEqualTo(8);
    assertThat(outcome.out()).isEmpty();
    assertThat(outcome.err()).contains("is not the pinned").contains("What to do");
    assertThat(installed()).doesNotExist();
  }

  @Test
  void aUserProvidedBinaryIsUsedAndItsVersionMismatchReported() throws IOException {
    Path own = executable(temp.resolve("own"), "#!/bin/bash", "echo 'temporal (Server 9.9.9)'");
    Outcome outcome = script().with("BACKSTAY_TEMPORAL", own).run();

    assertThat(outcome.out().strip()).isEqualTo(own.toString());
    assertThat(outcome.err()).contains("is not the pinned").contains("9.9.9");
  }

  @Test
  void anEarlierInstallationBelowTheDataDirectoryIsFound() throws IOException {
    Path earlier =
        executable(
            temp.resolve("data/temporal-build").resolve(build()).resolve("temporal"), "exit");
    assertThat(script().with("BACKSTAY_DIR", temp.resolve("data")).run().out().strip())
        .isEqualTo(earlier.toString());
  }

  /** Rule N11: that directory may belong to the user of the server, and root runs the build. */
  @Test
  void nothingInTheServerDirectoryIsMistakenForABuild() throws IOException {
    executable(temp.resolve("data/temporal").resolve(build()).resolve("temporal"), "exit");

    assertThat(script().with("BACKSTAY_DIR", temp.resolve("data")).run().out().strip())
        .isEqualTo(installed().toString());
  }

  @Test
  void thePinnedGoIsDownloadedToBuildTheServerIfGoIsMissing() throws Exception {
    Path toolchain = toolchain();
    Outcome outcome = withoutGo(sha256(toolchain), proxyOf(toolchain)).run();

    assertThat(outcome.out().strip()).as(outcome.err()).isEqualTo(installed().toString());
    assertThat(outcome.err()).contains("there is no Go: downloading 1.27.5");
    assertThat(installed()).isExecutable();
  }

  @Test
  void aGoWithAWrongChecksumIsNeverRun() throws Exception {
    Path toolchain = toolchain();
    Outcome outcome = withoutGo("0".repeat(64), proxyOf(toolchain)).run();

    assertThat(outcome.code()).isEqualTo(8);
    assertThat(outcome.err()).contains("has the SHA-256 " + sha256(toolchain));
    assertThat(temp.resolve("go-runs")).doesNotExist();
  }

  @Test
  void anUnreachableProxyIsNamed() throws Exception {
    Outcome outcome = withoutGo("0".repeat(64), "http://127.0.0.1:1").run();

    assertThat(outcome.code()).isEqualTo(8);
    assertThat(outcome.err()).contains("could not be installed").contains("127.0.0.1");
  }

  /**
   * A Go module, as the module proxy serves it, with a fake Go that writes a server immediately.
   */
  private Path toolchain() throws IOException {
    Path archive = temp.resolve("go.zip");
    String name = "golang.org/toolchain@v0.0.1-go1.27.5.linux-" + architecture();
    try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(archive))) {
      zip.putNextEntry(new ZipEntry(name + "/bin/go"));
      zip.write(Files.readAllBytes(path.resolve("go")));
      zip.putNextEntry(new ZipEntry(name + "/pkg/tool/compile"));
    }
    return archive;
  }

  private static String architecture() {
    return System.getProperty("os.arch").equals("aarch64") ? "arm64" : "amd64";
  }

  private static String sha256(Path file) throws IOException, NoSuchAlgorithmException {
    return HexFormat.of()
        .formatHex(MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(file)));
  }

  /** On a host without Go. */
  private ScriptRunner withoutGo(String sha256, String proxy) throws IOException {
    Path original = ROOT.resolve("deployment/temporal");
    Path scripts = Files.createDirectory(temp.resolve("scripts"));
    try (Stream<Path> files = Files.list(original)) {
      for (Path file : files.toList())
        Files.copy(file, scripts.resolve(file.getFileName()), StandardCopyOption.COPY_ATTRIBUTES);
    }
    Path script = scripts.resolve("install.sh");
    Files.writeString(
        script,
        Files.readString(script).replaceAll("for candidate in .*; do", "for candidate in; do"));
    String pins = Files.readString(original.resolve("pin.env"));
    Files.writeString(
        scripts.resolve("pin.env"), pins.replaceAll("(sha256_\\w+)=.*", "$1=" + sha256));
    return script(scripts)
        .with("GOPROXY", proxy + ",direct")
        .with("JAVA_HOME", System.getProperty("java.home"));
  }

  private String proxyOf(Path toolchain) throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    String path = "/golang.org/toolchain/@v/v0.0.1-go1.27.5.linux-%s.zip".formatted(architecture());
    server.createContext(
        "/",
        exchange -> {
          boolean known = exchange.getRequestURI().getPath().equals(path);
          byte[] answer = known ? Files.readAllBytes(toolchain) : new byte[0];
          exchange.sendResponseHeaders(known ? 200 : 404, answer.length);
          exchange.getResponseBody().write(answer);
          exchange.close();
        });
    server.start();
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  private ScriptRunner script() {
    return script(ROOT.resolve("deployment/temporal"));
  }

  private ScriptRunner script(Path scripts) {
    return new ScriptRunner(scripts.resolve("install.sh"), path)
        .with("XDG_CACHE_HOME", cache)
        .with("HOME", temp);
  }

  private Path installed() throws IOException {
    return cache.resolve("backstay/temporal").resolve(build()).resolve("temporal");
  }

  /** Another version of the sources gets another directory. */
  private static String build() throws IOException {
    try (Stream<Path> files = Files.list(ROOT.resolve("deployment/temporal"))) {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      List<Path> sources =
          files.filter(file -> file.toString().matches(".*\\.(go|mod|sum)")).sorted().toList();
      for (Path file : sources)
        if (file.toString().endsWith(".go")) digest.update(Files.readAllBytes(file));
      for (Path file : sources)
        if (!file.toString().endsWith(".go")) digest.update(Files.readAllBytes(file));
      return HexFormat.of().formatHex(digest.digest()).substring(0, 12);
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  private void go(String version) throws IOException {
    executable(
        path.resolve("go"),
        "#!/bin/bash",
        "if [[ $1 == env ]]; then [[ $2 == GOVERSION ]] && echo go1.27.5; exit 0; fi",
        "[[ $1 != list ]] || exit 0",
        "echo run >> \"${0%/*}/../go-runs\"",
        "while [[ $1 != -o ]]; do shift; done",
        "printf '#!/bin/bash\\necho \"" + version + "\"\\n' > \"$2\"",
        "chmod +x \"$2\"");
  }

  private long goRuns() throws IOException {
    try (Stream<String> runs = Files.lines(temp.resolve("go-runs"))) {
      return runs.count();
    }
  }
}

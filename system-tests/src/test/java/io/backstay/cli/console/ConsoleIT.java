package io.backstay.cli.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.gateway.api.ApiRoutes;
import io.backstay.gateway.http.Route;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.nbd.NbdTools;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.Keys;

/**
 * Rule W16: Chromium uses the console of a real group, through nginx and two gateways. The tests
 * share the group and the browser. Those that kill servers come late, and the search for secrets
 * comes last.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("browser")
class ConsoleIT {
  private static final String GREEN = "#verdict[data-state=ok]";

  private static final String HIDDEN = "[\\p{Cc}\\p{Cf}]";

  /** More than all buffers between an archive and a client can hold. */
  private static final int LARGE_BYTES = 64 << 20;

  /** File names, and how the console must show them. */
  private static final Map<String, String> HOSTILE =
      Map.of(
          "<img src=x onerror=window.hit=1>.html",
          "<img src=x onerror=window.hit=1>.html",
          "\"'><svg onload=window.hit=1>",
          "\"'><svg onload=window.hit=1>",
          "javascript:window.hit=1",
          "javascript:window.hit=1",
          "a&gid=0#b?c=%2F+$(id)",
          "a&gid=0#b?c=%2F+$(id)",
          "tab\t\033[31m",
          "tabU+0009U+001B[31m",
          "invoice\u202Efdp.exe",
          "invoiceU+202Efdp.exe",
          "long".repeat(60),
          "long".repeat(60));

  /** 7-Zip, which reads the file system, lists this as "two_lines". */
  private static final String TWO_LINES = "two\nlines";

  @AutoClose private LiveGroup group;
  @AutoClose private Nginx nginx;
  @AutoClose private Browser browser;
  private HttpClient http;
  private Path directory;
  private GroupConfigFile groupFile;
  private String scriptToken;

  /** The points of the volume "docs", oldest first. */
  private final List<Backup> backups = new ArrayList<>();

  /**
   * The passphrase, and the signatures of all links and tokens, without which they are worthless.
   */
  private final List<String> confidential = new ArrayList<>();

  /** A point, with copies of what it must contain. */
  private record Backup(long gid, Instant time, Path files, Path image) {}

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    Browser.require();
    Prerequisites.requirePrograms("nginx", "openssl", "mkfs.ext4");
    directory = temporary;
    nginx = new Nginx(directory.resolve("nginx"));
    group =
        LiveGroup.create(
            directory.resolve("group"), "--gateways", "2", "--console-url", nginx.url());
    groupFile =
        Cbor.jsonMapper().readValue(group.layout().groupFile().toFile(), GroupConfigFile.class);
    nginx.start(address("g0"), address("g1"));
    http = HttpClient.newBuilder().sslContext(nginx.trust()).build();
    addVolumes();
    scriptToken =
        secret(
            group.runChecked("group", "token", "add", "--may", "see,files").path("token").asText());
    browser = new Browser(directory);
  }

  /** Closing would wait for the downloads that a failed test has left open. */
  @AfterAll
  void stop() {
    if (http != null) http.shutdownNow();
  }

  private void addVolumes() throws Exception {
    Path large = directory.resolve("large");
    write(large.resolve("folder/large.bin"), LARGE_BYTES, 0);
    addPlain("large", image(large, "80M"));
    group.runChecked("backup", "full", "large");
    group.runChecked("volume", "add", "journal", "--kind", "logged", "--size", "16MiB");
    group.runChecked("backup", "full", "journal");

    Path device = directory.resolve("docs.device");
    for (int version = 0; version < 3; version++) {
      Path files = directory.resolve("docs" + version);
      write(files.resolve("letters/report.bin"), 300_001, version);
      write(files.resolve("letters/drafts/Grüße.txt"), 77, version);
      write(files.resolve("letters/empty"), 0, version);
      for (String name : HOSTILE.keySet())
        write(files.resolve("hostile").resolve(name), 10, name.hashCode());
      write(files.resolve("breaks").resolve(TWO_LINES), 10, version);
      Path image = image(files, "8M");
      Files.write(device, Files.readAllBytes(image));
      if (version == 0) addPlain("docs", device);
      group.runChecked("backup", "full", "docs");
      JsonNode point = group.runChecked("point", "list", "docs").get(version);
      Instant time = Instant.parse(point.path("time").asText());
      backups.add(new Backup(point.path("gid").asLong(), time, files, image));
      // Moments are shown and typed in whole seconds, so leave one second without any point.
      Instant next = secondAfter(time).plusSeconds(1);
      Await.until("an empty second", () -> group.env().now().isAfter(next));
    }
  }

  private void addPlain(String name, Path device) {
    group.runChecked("volume", "add", name, "--kind", "plain", "--device", device.toString());
  }

  private static void write(Path file, int length, long seed) throws IOException {
    byte[] content = new byte[length];
    new Random(seed).nextBytes(content);
    Files.createDirectories(file.getParent());
    Files.write(file, content);
  }

  private static Path image(Path files, String size) throws Exception {
    Path image = Path.of(files + ".img");
    NbdTools.run("mkfs.ext4", "-q", "-d", files.toString(), image.toString(), size);
    return image;
  }

  private static Instant secondAfter(Instant time) {
    return time.truncatedTo(ChronoUnit.SECONDS).plusSeconds(1);
  }

  private String address(String gateway) {
    return groupFile.consoles().get(gateway).listen();
  }

  /** Remembers a link or token for the search at the end. */
  private String secret(String text) {
    confidential.add(text.substring(text.indexOf('#') + 1).split("\\.")[2]);
    return text;
  }

  private String link(String name) {
    return secret(group.runChecked("console", "--name", name).path("url").asText());
  }

  /** Returns the browser's token. */
  private String signIn(String name) {
    browser.open(link(name));
    browser.awaitText("#who b", name);
    browser.await("#rows");
    return token();
  }

  private String token() {
    return (String) browser.script("return localStorage.getItem('backstay.token')");
  }

  /** Opens a page as "ann", and signs in first if necessary. */
  private void show(String fragment) {
    if (!browser.texts("#who b").contains("ann")) signIn("ann");
    browser.navigate(fragment);
  }

  /** Neither the oldest nor the newest, so that a default cannot hit it by accident. */
  private Backup middle() {
    return backups.get(1);
  }

  private void awaitChosen(long gid) {
    browser.await("#chosen-point[data-gid='%d']".formatted(gid));
  }

  /**
   * Rules W3 and W14. A test that makes requests fail says so with {@link #allowFailedRequests}.
   */
  @AfterEach
  void thePagesHadNoErrorsAndAskedNobodyElse() throws IOException {
    List<String> requests = browser.requests();
    assertThat(browser.errors()).isEmpty();
    assertThat(requests).allMatch(url -> url.startsWith(nginx.url() + "/"));
    assertThat(requests).noneMatch(url -> url.contains("bkt1."));
  }

  /** Leaves the page, so that no more requests can fail. */
  private void allowFailedRequests() {
    browser.open("about:blank");
    assertThat(browser.errors()).allMatch(error -> error.contains("Failed to load resource"));
  }

  /** Rule W2. */
  @Test
  @Order(1)
  void aLinkSignsInOnceAndLeavesNoTraceInTheHistory() {
    String link = link("bob");
    browser.open(link);
    browser.awaitText("#who b", "bob");
    assertThat(browser.history())
        .contains(nginx.url() + "/#/")
        .noneMatch(url -> url.contains("bkl1"));
    assertThat(browser.script("return document.cookie")).isEqualTo("");

    browser.script("localStorage.clear()");
    browser.open(link);
    browser.await("#sign-in .failure");
    assertThat(browser.texts("#sign-in .failure").getFirst())
        .contains("already", "backstay console");
    assertThat(token()).isNull();
    allowFailedRequests();
  }

  /** Rule W5. */
  @Test
  @Order(2)
  void theOverviewShowsThatEveryVolumeCanBeRestored() {
    show("#/");
    browser.await(GREEN);
    assertThat(browser.texts("#rows tbody td:first-child"))
        .containsExactly("docs", "journal", "large");
    assertThat(browser.texts("#rows .state.ok")).hasSize(3).containsOnly("Restorable");
    assertThat(browser.texts("#rows [data-name=large] td")).contains("80 MiB");
  }

  /** Until a host's status report arrives, the overview lists the host as unknown (rule W4). */
  @Test
  @Order(2)
  void theSupervisorsReportsReachTheGateways() {
    Await.until(
        "a report of the host",
        () -> {
          HttpResponse<Stream<String>> overview = get(nginx.numericUrl(), "/overview", scriptToken);
          return overview.body().collect(Collectors.joining()).contains("\"unknown\":[]");
        });
  }

  /** Rule W8. */
  @Test
  @Order(3)
  void theTimelineChoosesTheSamePointAsRestoreAt() {
    show("#/");
    browser.clickLink("docs");
    awaitChosen(backups.getLast().gid());
    Instant after = secondAfter(middle().time());
    List<Long> chosen = new ArrayList<>();
    for (Instant moment : List.of(after, after.minusSeconds(1))) {
      String target = directory.resolve("unused.img").toString();
      JsonNode plan =
          group.runChecked(
              "restore",
              "docs",
              "--at",
              moment.toString(),
              "--max-gap",
              "1h",
              "--to",
              target,
              "--dry-run");
      chosen.add(plan.path("gid").asLong());
      browser.type("#moment", moment.toString().replace('T', ' ').replace("Z", ""));
      awaitChosen(chosen.getLast());
    }
    assertThat(chosen).startsWith(middle().gid());

    browser.press("#timeline", Keys.END);
    awaitChosen(backups.getLast().gid());
    browser.press("#timeline", Keys.ARROW_LEFT);
    awaitChosen(middle().gid());
  }

  /** Rule W11. */
  @Test
  @Order(4)
  void aRestoreToANewFileHasTheBytesOfTheChosenPoint() {
    show("#/volumes/docs?gid=" + middle().gid());
    awaitChosen(middle().gid());
    browser.click("input[value=new-file]");
    browser.click("#restore-file");
    browser.await("#restore .outcome[data-state=COMPLETED]");

    Path restored =
        Path.of(browser.texts("#restore .target").getFirst().replaceFirst("^[^/]*", ""));
    assertThat(restored)
        .startsWith(group.layout().unsignedRestoresDirectory())
        .hasSameBinaryContentAs(middle().image());
    assertLogged("restore");
  }

  /** Rule W13. */
  @Test
  @Order(5)
  void downloadsOfAPointAFolderAndAFileHaveTheirBytes() throws IOException {
    show("#/volumes/docs?gid=" + middle().gid());
    awaitChosen(middle().gid());
    browser.click("input[value=new-file]");
    assertThat(browser.download("#download-point"))
        .hasFileName("docs-%d.img".formatted(middle().gid()))
        .hasSameBinaryContentAs(middle().image());

    browser.click("input[value=files]");
    browser.click("#browse");
    browser.clickLink("letters");
    browser.clickLink("report.bin");
    assertThat(browser.download("#download"))
        .hasFileName("report.bin")
        .hasSameBinaryContentAs(middle().files().resolve("letters/report.bin"));

    try (ZipFile zip = new ZipFile(browser.download("#download-folder").toFile())) {
      List<? extends ZipEntry> files = zip.stream().filter(entry -> !entry.isDirectory()).toList();
      assertThat(files)
          .map(ZipEntry::getName)
          .containsExactlyInAnyOrder(
              "letters/report.bin", "letters/drafts/Grüße.txt", "letters/empty");
      for (ZipEntry file : files)
        assertThat(middle().files().resolve(file.getName()))
            .hasBinaryContent(zip.getInputStream(file).readAllBytes());
    }
    assertLogged("letters/report.bin");
    // A download must not end the stream of events.
    awaitNextSurvey();
  }

  private void assertLogged(String part) {
    String id =
        group
            .runChecked("group", "token", "list")
            .valueStream()
            .filter(token -> token.path("name").asText().equals("ann"))
            .toList()
            .getLast()
            .path("id")
            .asText();
    Await.until(
        "'backstay group log' names the token %s for %s".formatted(id, part),
        () ->
            group
                .runChecked("group", "log")
                .valueStream()
                .anyMatch(line ->
                    line.path("user").asText().contains("ann")
                        && line.path("user").asText().contains(id)
                        && line.path("command").asText().contains(part)));
  }

  /** Waits until the page shows a later survey than it does now. */
  private void awaitNextSurvey() {
    browser.awaitText("#live", "Live");
    List<String> before = browser.texts("#live");
    browser.await(
        "news after " + before,
        () -> {
          List<String> now = browser.texts("#live");
          return now.getFirst().startsWith("Live") && !now.equals(before);
        });
  }

  /** Rule W3. */
  @Test
  @Order(6)
  void hostileFileNamesAreOnlyText() throws Exception {
    show("#/files/docs?path=/hostile&gid=" + middle().gid());
    browser.awaitText("#entries tbody", "invoice");
    List<String> shown = browser.texts("#entries tbody bdi");
    assertThat(shown).containsExactlyInAnyOrderElementsOf(HOSTILE.values());
    assertThat(browser.texts("#entries mark"))
        .containsExactlyInAnyOrder("U+0009", "U+001B", "U+202E");

    for (Map.Entry<String, String> name : HOSTILE.entrySet()) {
      browser.click(
          "#entries tbody tr:nth-child(%d) a".formatted(shown.indexOf(name.getValue()) + 1));
      browser.awaitText("#file h2", name.getValue());
      assertThat(browser.texts("#app").getFirst()).doesNotContainPattern(HIDDEN);
      assertThat(browser.has("#content img, #content [onload]")).isFalse();

      String command = browser.texts("#file .cmd code").getFirst();
      assertThat(wordsInBash(command)).contains("/hostile/" + name.getKey());
      Path file = browser.download("#download");
      assertThat(file)
          .hasSameBinaryContentAs(middle().files().resolve("hostile").resolve(name.getKey()));
      assertThat(file.getFileName().toString()).doesNotContainPattern(HIDDEN);
    }
    assertThat(browser.script("return window.hit")).isNull();
  }

  /** Rules W3, W6 and W13. */
  @Test
  @Order(7)
  void aLineBreakInANameIsVisibleAndARefusedDownloadReturnsToThePage() throws Exception {
    show("#/files/docs?path=/breaks&file=" + encoded(TWO_LINES));
    browser.awaitText("#file h2", "twoU+000Alines");
    browser.awaitText("#file", "This point does not have the file");
    assertThat(browser.has("#file .cmd")).as("a link cannot put text into a command").isFalse();
    try (ZipFile zip = new ZipFile(browser.download("#download-folder").toFile())) {
      assertThat(zip.getEntry("breaks/two_lines").getSize()).isEqualTo(10);
    }

    browser.script(
        "import('/download.js').then(module => module.download('docs', { path: arguments[0] }))",
        "/" + TWO_LINES);
    browser.await("#download-refused");
    assertThat(browser.history().getLast()).contains("#/files/docs");
    assertThat(browser.texts("#app").getFirst()).doesNotContainPattern(HIDDEN);
  }

  /** Rule Q11. The open page learns of the bucket without a reload. */
  @Test
  @Order(7)
  void aBucketAppearsAmongTheHostsAndAtItsVolumes() throws IOException {
    show("#/hosts");
    browser.await("#disks");
    assertThat(browser.has("#buckets")).isFalse();

    confidential.add(Files.readString(group.addDirectoryBucket("usb", directory)));
    group.runChecked("replicate", "docs", "--to", "usb");

    browser.awaitText("#buckets [data-name=usb]", "Healthy");
    show("#/volumes/docs");
    browser.awaitText("[data-bucket=usb]", "Bucket usb has 3 points");
  }

  private static List<String> wordsInBash(String command) throws Exception {
    return List.of(NbdTools.run("bash", "-c", "printf '%s\\0' " + command).split("\0"));
  }

  /** Rule CF7. */
  @Test
  @Order(7)
  void aScheduleRunsNowAndEachVolumeShowsItsSpace() {
    group.runChecked(
        "policy", "add", "yearly", "--volumes", "large", "--every", "365d", "--keep", "10y");
    int points = group.runChecked("point", "list", "large").size();
    show("#/schedules");
    browser.awaitText("#policies", "10 years");
    browser.await("[data-name=yearly-keep]");
    assertThat(browser.has("[data-name=yearly-keep] button")).isFalse();

    browser.click("[data-name=yearly] button");

    browser.await(".outcome[data-state=COMPLETED]");
    assertThat(group.runChecked("point", "list", "large")).hasSize(points + 1);
    show("#/space");
    browser.awaitText("#space-a0 tbody tr", "large");
    assertThat(browser.texts("#space-a0 [data-name=large] td").getLast()).endsWith("MiB");
    assertThat(browser.texts(".forecast").getFirst()).matches("Full in .*|No forecast: .*");
  }

  /** Rule W14. */
  @Test
  @Order(8)
  void everyPageIsAccessibleAndFitsAPhone() throws IOException {
    String run = group.runChecked("run", "list").get(0).path("workflowId").asText();
    Map<String, String> pages = new LinkedHashMap<>();
    pages.put("#/", "#figures");
    pages.put("#/findings", "h1");
    pages.put("#/volumes", "#rows");
    pages.put("#/volumes/journal", "#timeline");
    pages.put("#/files", "#sources");
    pages.put("#/files/docs?path=/hostile&file=" + "long".repeat(60), "#versions");
    pages.put("#/hosts", "#disks");
    pages.put("#/schedules", "#policies");
    pages.put("#/space", "#space-a0");
    pages.put("#/runs", "#ended-runs tbody");
    pages.put("#/runs/" + encoded(run), "#run");
    pages.put("#/volumes/docs", "#timeline");
    List<String> faults = new ArrayList<>();
    for (Map.Entry<String, String> page : pages.entrySet()) {
      show(page.getKey());
      faults.addAll(faults(page.getValue()));
    }
    browser.click("#toggle-list");
    browser.click("input[value=new-file]");
    faults.addAll(faults("#point-list"));
    assertThat(faults).isEmpty();
  }

  /** Examines the page once it has this element: narrow and wide, dark and light. */
  private List<String> faults(String selector) throws IOException {
    browser.await(selector, () -> browser.has(selector) && !browser.has(".loading"));
    String page = browser.history().getLast();
    List<String> faults = new ArrayList<>();
    for (int width : List.of(Browser.NARROW, Browser.WIDE)) {
      for (String scheme : List.of("dark", "light")) {
        browser.emulate(width, scheme);
        String where = "%s, %d px, %s: ".formatted(page, width, scheme);
        browser.accessibilityViolations().forEach(violation -> faults.add(where + violation));
        browser
            .overflowingElements()
            .forEach(element -> faults.add(where + element + " is too wide"));
      }
    }
    return faults;
  }

  /** Rule W3. Even a page that knows a token gets nothing. */
  @Test
  @Order(9)
  void aForeignHostAndAPageOfAnotherOriginGetNothing() throws Exception {
    String direct = "http://" + address("g0");
    for (String console : List.of(direct, nginx.numericUrl())) {
      browser.open(console.replace("127.0.0.1", "evil.test"));
      browser.awaitText("body", "not configured for this host name");
      assertThat(
              browser.script(
                  "return fetch('/api/v1/status', { headers: { Authorization: arguments[0] } }).then(got => got.status)",
                  "Bearer " + scriptToken))
          .isEqualTo(421L);
    }

    HttpServer other =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    other.createContext(
        "/",
        exchange -> {
          exchange.getResponseHeaders().add("Content-Type", "text/html");
          exchange.sendResponseHeaders(200, 0);
          exchange.close();
        });
    other.start();
    try {
      // Another port of the same host is the closest that a foreign page can get.
      for (String console : List.of(direct, nginx.url()))
        attack(console, "http://127.0.0.1:" + other.getAddress().getPort());
    } finally {
      other.stop(0);
    }
    browser.open("about:blank");
    assertThat(browser.errors()).anyMatch(error -> error.contains("frame-ancestors"));
    assertThat(browser.requests()).isNotEmpty();
  }

  private void attack(String console, String from) {
    browser.open(from);
    assertThat(
            browser.strings(
                """
                const [console, token] = arguments;
                const outcome = (path, options) =>
                  fetch(console + path, options).then(() => 'answered', () => 'blocked');
                return Promise.all([
                  outcome('/api/v1/status', { headers: { Authorization: `Bearer ${token}` } }),
                  outcome('/api/v1/volumes/docs/download', { method: 'POST', body: new URLSearchParams({ token }) }),
                  outcome('/app.js', { mode: 'no-cors' }),
                ]);
                """,
                console,
                scriptToken))
        .containsOnly("blocked");

    browser.script(
        """
        const frame = Object.assign(document.createElement('iframe'), { src: arguments[0] });
        document.body.append(frame);
        return new Promise(resolve => { frame.onload = () => resolve(); });
        """,
        console);
    assertThat(browser.sourceOfFrame(0)).doesNotContain("id=\"app\"");

    browser.script(
        """
        document.body.innerHTML = '<form method=post><input name=token><button></form>';
        document.forms[0].action = arguments[0] + '/api/v1/volumes/docs/download';
        document.forms[0].token.value = arguments[1];
        """,
        console,
        scriptToken);
    browser.click("button");
    browser.awaitText("body", "other web pages may not use the API");
  }

  /** Rule W2. */
  @Test
  @Order(10)
  void revokingATokenOrSigningOutEndsTheOpenPageAndApiAccess() throws Exception {
    String revoked = signIn("carl");
    group.runChecked("group", "token", "revoke", "carl");
    browser.awaitText("#sign-in .failure", "revoked");
    assertEnded(revoked);
    assertThat(faults("#sign-in")).isEmpty();

    String signedOut = signIn("dora");
    browser.click("#sign-out");
    browser.await("#sign-in");
    assertEnded(signedOut);
    allowFailedRequests();
  }

  private void assertEnded(String token) {
    assertThat(browser.texts("#app").getFirst()).doesNotContain("journal");
    assertThat(token()).isNull();
    for (String gateway : List.of("g0", "g1"))
      Await.until(
          gateway + " refuses the token",
          () -> get("http://" + address(gateway), "/volumes", token).statusCode() == 401);
  }

  /** Rules W5 and W13. */
  @Test
  @Order(11)
  void whenTheArchiveDiesDownloadsFailAndThePageIsNoLongerGreen() throws Throwable {
    show("#/");
    browser.await(GREEN);
    Map<String, InputStream> downloads = new LinkedHashMap<>();
    for (String console : List.of("http://" + address("g1"), nginx.numericUrl()))
      for (String path : List.of("/folder/large.bin", "/folder"))
        downloads.put(console + " " + path, beginDownload(console, path));

    group.withoutRestarts(() -> {
      group.kill("a0");
      downloads.forEach(ConsoleIT::assertBreaks);
      browser.await("no green", () -> !browser.has(GREEN + ", #rows .state.ok"));
      browser.awaitText("#content", "a0");
      assertThat(faults("#verdict")).isEmpty();
    });

    browser.await(GREEN);
    allowFailedRequests();
  }

  /** Rules W1, W5 and W13. */
  @Test
  @Order(12)
  void thePageOutlivesOneGatewayAndKnowsNothingWithoutAny() throws Throwable {
    show("#/");
    browser.await(GREEN);
    browser.script("window.notReloaded = true");
    InputStream download = beginDownload(nginx.numericUrl(), "/folder");

    group.withoutRestarts(() -> {
      group.kill("g0");
      assertBreaks("through g0", download);
      browser.awaitText("#content", "g0"); // Only the other gateway can have told the page.
      awaitNextSurvey();
      assertThat(browser.texts("#rows .state.ok")).hasSize(3);

      group.kill("g1");
      browser.awaitText("#verdict[data-state=unknown]", "No news since");
      assertThat(browser.texts(".state")).containsOnly("Unknown");
      assertThat(browser.has(".ok")).isFalse();
      assertThat(faults("#verdict")).isEmpty();
    });

    browser.await(GREEN);
    assertThat(browser.script("return window.notReloaded")).isEqualTo(true);
    allowFailedRequests();
  }

  /** Reads only the first bytes. */
  private InputStream beginDownload(String console, String path) throws Exception {
    HttpResponse<InputStream> response =
        http.send(
            HttpRequest.newBuilder(URI.create(console + Route.PREFIX + "/volumes/large/download"))
                .version(HttpClient.Version.HTTP_1_1)
                .header("Content-Type", "application/x-www-form-urlencoded")
                .POST(
                    HttpRequest.BodyPublishers.ofString(
                        "token=%s&path=%s".formatted(scriptToken, encoded(path))))
                .build(),
            HttpResponse.BodyHandlers.ofInputStream());
    assertThat(response.statusCode()).isEqualTo(200);
    response.body().skipNBytes(1000);
    return response.body();
  }

  private static void assertBreaks(String which, InputStream download) {
    assertThatIOException()
        .as(which)
        .isThrownBy(() -> download.transferTo(OutputStream.nullOutputStream()));
  }

  /** Rules W2 and W7. */
  @Test
  @Order(13)
  void noAnswerAndNoLogContainsASecret() throws Exception {
    Map<String, String> texts = new TreeMap<>();
    for (Route route : ApiRoutes.ROUTES)
      if (route.method().equals("GET")) texts.put(route.path(), answer(route));
    texts.put("backstay group log", group.runChecked("group", "log", "--last", "1000").toString());
    texts.put("nginx", Files.readString(nginx.accessLog()));
    List<String> secrets = new ArrayList<>(confidential);
    secrets.add(Path.of(URI.create(groupFile.temporal().uiUrl()).getPath()).getName(0).toString());
    secrets.add("PRIVATE KEY");
    try (Stream<Path> files = Files.walk(group.directory())) {
      for (Path file : files.filter(ConsoleIT::isKeyOrLog).toList()) {
        String text = Files.readString(file, StandardCharsets.ISO_8859_1);
        if (file.toString().endsWith(".key"))
          secrets.add(
              text.lines().filter(line -> !line.startsWith("---")).findFirst().orElseThrow());
        else texts.put(file.toString(), text);
      }
    }

    assertThat(texts).containsKey(group.layout().logFile("g0").toString());
    assertThat(secrets).hasSizeGreaterThan(confidential.size() + groupFile.servers().size());
    texts.forEach((where, text) ->
        assertThat(secrets).as("the secrets in " + where).noneMatch(text::contains));
  }

  private static boolean isKeyOrLog(Path file) {
    return Files.isRegularFile(file)
        && (file.toString().endsWith(".key") || file.toString().contains("/logs/"));
  }

  /** The headers and the body; of a stream, the first event. */
  private String answer(Route route) throws IOException {
    Map<String, String> values =
        Map.of(
            "id",
            group.runChecked("run", "list").get(0).path("workflowId").asText(),
            "path",
            "/letters/report.bin");
    String query =
        route.parameters().stream()
            .filter(Route.Parameter::required)
            .map(parameter -> parameter.name() + "=" + encoded(values.get(parameter.name())))
            .collect(Collectors.joining("&", "?", ""));
    HttpResponse<Stream<String>> response =
        get(nginx.numericUrl(), route.path().replace("{volume}", "docs") + query, scriptToken);
    try (Stream<String> lines = response.body()) {
      String body = lines.takeWhile(line -> !line.isEmpty()).collect(Collectors.joining("\n"));
      assertThat(response.statusCode()).as("%s: %s", route.path(), body).isEqualTo(200);
      assertThat(body).as(route.path()).isNotEmpty();
      return response.headers().map() + body;
    }
  }

  private HttpResponse<Stream<String>> get(String console, String path, String token) {
    try {
      return http.send(
          HttpRequest.newBuilder(URI.create(console + Route.PREFIX + path))
              .version(HttpClient.Version.HTTP_1_1)
              .header("Authorization", "Bearer " + token)
              .build(),
          HttpResponse.BodyHandlers.ofLines());
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private static String encoded(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8);
  }
}

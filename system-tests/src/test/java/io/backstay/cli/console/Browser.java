package io.backstay.cli.console;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.fake.Prerequisites;
import io.backstay.wire.Cbor;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.WebDriverException;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeDriverService;
import org.openqa.selenium.chrome.ChromeOptions;
import org.openqa.selenium.logging.LogEntry;
import org.openqa.selenium.logging.LogType;
import org.openqa.selenium.support.ui.WebDriverWait;

/**
 * A headless Chromium whose time zone is UTC. Names that end in ".test" lead to this host, and no
 * other names resolve. Elements are named by CSS selectors.
 */
final class Browser implements AutoCloseable {
  static final int WIDE = 1280;
  static final int NARROW = 390;

  private static final Duration WAIT_MAX = Duration.ofMinutes(2);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Pattern UNFINISHED = Pattern.compile("^\\.|\\.crdownload$");

  private final ChromeDriver driver;
  private final Path downloads;

  /** Fails the test if Chromium is missing. */
  static void require() {
    Prerequisites.requirePrograms("chromium", "chromedriver");
  }

  Browser(Path directory) throws IOException {
    downloads = Files.createDirectories(directory.resolve("downloads"));
    ChromeOptions options =
        new ChromeOptions()
            .setBinary(onPath("chromium"))
            .addArguments(
                "--headless",
                "--no-sandbox", // It is unavailable to root, and in many containers.
                "--disable-gpu",
                "--disable-dev-shm-usage",
                "--disable-component-update",
                "--no-proxy-server",
                "--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1");
    options.setAcceptInsecureCerts(true);
    options.setScriptTimeout(WAIT_MAX);
    options.setExperimentalOption(
        "prefs",
        Map.of(
            "download.default_directory",
            downloads.toString(),
            "profile.default_content_setting_values.automatic_downloads",
            1));
    options.setCapability(
        "goog:loggingPrefs", Map.of(LogType.BROWSER, "WARNING", LogType.PERFORMANCE, "ALL"));
    driver =
        new ChromeDriver(
            new ChromeDriverService.Builder()
                .usingDriverExecutable(onPath("chromedriver"))
                .withEnvironment(Map.of("TZ", "UTC"))
                .build(),
            options);
    emulate(WIDE, "light");
  }

  /** Without a full path, Selenium would try to download the program. */
  private static File onPath(String program) {
    return Stream.of(System.getenv("PATH").split(":"))
        .map(directory -> new File(directory, program))
        .filter(File::canExecute)
        .findFirst()
        .orElseThrow();
  }

  /** Always loads the page anew, even if only the fragment differs. */
  void open(String url) {
    driver.get("about:blank");
    driver.get(url);
  }

  /** Goes to another page of the console without loading it again. */
  void navigate(String fragment) {
    script("location.hash = arguments[0]", fragment);
  }

  void emulate(int width, String colourScheme) {
    driver.executeCdpCommand(
        "Emulation.setDeviceMetricsOverride",
        Map.of("width", width, "height", 844, "deviceScaleFactor", 1, "mobile", false));
    driver.executeCdpCommand(
        "Emulation.setEmulatedMedia",
        Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", colourScheme))));
  }

  /** Runs the body of a function in the page. If it returns a promise, waits for its value. */
  Object script(String body, Object... arguments) {
    return driver.executeScript(body, arguments);
  }

  List<String> strings(String body, Object... arguments) {
    return ((List<?>) script(body, arguments)).stream().map(String::valueOf).toList();
  }

  List<String> texts(String selector) {
    return strings(
        "return [...document.querySelectorAll(arguments[0])].map(element => element.textContent)",
        selector);
  }

  boolean has(String selector) {
    return !texts(selector).isEmpty();
  }

  void await(String selector) {
    await(selector, () -> has(selector));
  }

  void awaitText(String selector, String part) {
    await(
        "'%s' in %s".formatted(part, selector),
        () -> texts(selector).stream().anyMatch(text -> text.contains(part)));
  }

  /** Tries again if an element is missing, covered or has just been replaced. */
  void await(String what, BooleanSupplier condition) {
    new WebDriverWait(driver, WAIT_MAX, POLL_INTERVAL)
        .ignoring(WebDriverException.class)
        .withMessage(() ->
            "%s. The page shows:%n%s%n%s"
                .formatted(what, script("return document.body.innerText"), errors()))
        .until(_ -> condition.getAsBoolean());
  }

  void click(String selector) {
    click(By.cssSelector(selector + ":not(:disabled)"));
  }

  void clickLink(String text) {
    click(By.linkText(text));
  }

  private void click(By element) {
    await(
        "a click on " + element,
        () -> {
          driver.findElement(element).click();
          return true;
        });
  }

  /** Replaces the text of a field, and presses Enter. */
  void type(String selector, String text) {
    await(selector);
    driver
        .findElement(By.cssSelector(selector))
        .sendKeys(Keys.chord(Keys.CONTROL, "a"), text, Keys.ENTER);
  }

  void press(String selector, Keys key) {
    driver.findElement(By.cssSelector(selector)).sendKeys(key);
  }

  /** Clicks, and returns the new file once the browser regards it as complete. */
  Path download(String button) {
    for (File earlier : downloads.toFile().listFiles()) assertThat(earlier.delete()).isTrue();
    click(button);
    List<File> files = new ArrayList<>();
    await(
        "the download after a click on " + button,
        () -> {
          files.clear();
          files.addAll(List.of(downloads.toFile().listFiles()));
          return files.size() == 1
              && files.getFirst().length() > 0
              && !UNFINISHED.matcher(files.getFirst().getName()).find();
        });
    return files.getFirst().toPath();
  }

  /** The URLs that the back and forward buttons lead to, and the current one. */
  List<String> history() {
    JsonNode history =
        Cbor.jsonMapper()
            .valueToTree(driver.executeCdpCommand("Page.getNavigationHistory", Map.of()));
    return history.findValuesAsText("url");
  }

  /** The HTML of a frame, which the page around it may not be allowed to read. */
  String sourceOfFrame(int index) {
    try {
      return driver.switchTo().frame(index).getPageSource();
    } finally {
      driver.switchTo().defaultContent();
    }
  }

  /**
   * Errors and warnings since the last call: exceptions, failed requests, and violations of the
   * content security policy.
   */
  List<String> errors() {
    return log(LogType.BROWSER);
  }

  /** The URLs that pages have requested since the last call, successfully or not. */
  List<String> requests() throws IOException {
    List<String> urls = new ArrayList<>();
    for (String line : log(LogType.PERFORMANCE)) {
      JsonNode event = Cbor.jsonMapper().readTree(line).path("message");
      if (event.path("method").asText().equals("Network.requestWillBeSent"))
        urls.add(event.at("/params/request/url").asText());
    }
    urls.removeIf(url -> url.startsWith("data:") || url.startsWith("chrome"));
    return urls;
  }

  private List<String> log(String type) {
    return driver.manage().logs().get(type).getAll().stream().map(LogEntry::getMessage).toList();
  }

  /** What axe finds against WCAG 2.2, levels A and AA. */
  List<String> accessibilityViolations() throws IOException {
    if (script("return window.axe ? 1 : null") == null) {
      try (InputStream in = Browser.class.getResourceAsStream("/axe.min.js")) {
        String source = new String(in.readAllBytes(), StandardCharsets.UTF_8);
        driver.executeCdpCommand("Runtime.evaluate", Map.of("expression", source));
      }
    }
    return strings(
        """
        const runOnly = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'];
        return axe.run({ runOnly, preload: false, resultTypes: ['violations'] })
          .then(result => result.violations.flatMap(rule =>
            rule.nodes.map(node => `${rule.id} at ${node.target}: ${node.failureSummary}`)));
        """);
  }

  /** The page if it scrolls sideways, and each card that cuts its content off instead. */
  List<String> overflowingElements() {
    return strings(
        """
        return [...document.querySelectorAll('html, .card')]
          .filter(element => element.scrollWidth > element.clientWidth)
          .map(element => `${element.localName}#${element.id}`);
        """);
  }

  @Override
  public void close() {
    driver.quit();
  }
}

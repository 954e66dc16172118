package io.backstay.cli.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.client.console.AccessTokenClient;
import io.backstay.gateway.GatewayFixture;
import io.backstay.model.AccessToken;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The part of rule W16 that is quick enough for every commit; the rest is in ConsoleIT. */
@Tag("browser")
@Tag("gate")
class ConsoleSmokeIT {
  private static final Path SOURCES =
      Path.of(System.getProperty("backstay.root", ".."), "gateway/src/main/resources/console");

  @Test
  void aBrowserSignsInLoadsEveryModuleAndShowsNoGreenWhileTheArchiveIsDown(@TempDir Path directory)
      throws Exception {
    Browser.require();
    try (GatewayFixture group = new GatewayFixture(directory);
        Browser browser = new Browser(directory)) {
      var token =
          new AccessTokenClient.TokenRequest(
              "bob", Set.of(AccessToken.Right.SEE), "*", Optional.empty());
      String link = group.console().issueLoginLink(token, List.of()).value().url().split("#")[1];

      browser.open("http://127.0.0.1:%d/#%s".formatted(group.gateway("g0").port(), link));

      browser.awaitText("#who", "bob");
      browser.awaitText("#live", "Live");
      browser.await("#verdict");
      assertThat(browser.has("#verdict[data-state=ok]")).isFalse();
      assertThat(modules()).contains("/app.js");
      browser.script(
          "return Promise.all(arguments[0].map(url => import(url))).then(() => 0)", modules());
      // Requests that need the archive or a worker fail.
      assertThat(browser.errors()).allMatch(error -> error.contains("/api/v1/"));
    }
  }

  private static List<String> modules() throws Exception {
    try (Stream<Path> files = Files.walk(SOURCES)) {
      return files
          .map(file -> "/" + SOURCES.relativize(file))
          .filter(name -> name.endsWith(".js"))
          .toList();
    }
  }
}

package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.client.console.TokenCodec;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.fake.SchemaValidator;
import io.backstay.model.BackstayException;
import io.backstay.model.SignedContent;
import io.backstay.net.NettyNetwork;
import io.backstay.platform.Env;
import io.backstay.server.GroupDialer;
import io.backstay.server.HelloHandshake;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.wire.Cbor;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rules W12 and W13: the archive is on a joined host, and its files are read from everywhere else.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("kill")
class RemoteFilesIT {
  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
  private final HttpClient http = HttpClient.newHttpClient();
  private Path directory;
  private Path disk;
  private LiveGroup first;
  private LiveGroup joined;
  private LiveGroup operator;
  private String api;

  @BeforeAll
  void backUp(@TempDir Path given) throws Exception {
    Prerequisites.requirePrograms("7zz", "nbdfuse", "nbdkit", "fusermount3", "mkfs.ext4");
    assertTrue(Files.isWritable(Path.of("/dev/fuse")), "/dev/fuse");
    directory = given;
    disk = directory.resolve("disk");
    Path tree = Files.createDirectories(directory.resolve("tree"));
    Files.writeString(tree.resolve("a.txt"), "hello");
    byte[] large = new byte[48 << 20];
    new Random(1).nextBytes(large);
    Files.write(tree.resolve("large"), large);
    programRunner.run("mkfs.ext4", "-q", "-d", tree.toString(), disk.toString(), "80M");
    String phrase =
        Files.writeString(directory.resolve("phrase"), "seven purple kettles drift north")
            .toString();

    first =
        LiveGroup.create(
            directory.resolve("h1"),
            "--gateways",
            "1",
            "--address",
            "127.0.79.1",
            "--listen",
            "127.0.79.1");
    first.runChecked(
        "kit", "write", directory.resolve("kit").toString(), "--passphrase-file", phrase);
    String line =
        first
            .run(
                "host",
                "invite",
                "h2",
                "--address",
                "127.0.79.2",
                "--storages",
                "1",
                "--archives",
                "1",
                "--workers",
                "0")
            .out()
            .strip();
    joined = new LiveGroup(directory.resolve("h2"));
    var join = joined.start("join", line, "--listen", "127.0.79.2").await();
    assertThat(join.exitCode()).as("%s", join).isZero();
    first.runChecked(
        "volume", "add", "v", "--kind", "plain", "--device", disk.toString(), "--archive", "a1");
    first.runChecked("backup", "full", "v");
    first.runChecked(
        "group", "operator", "add", "alice", "--to", directory.resolve("alice").toString());
    operator = new LiveGroup(directory.resolve("alice"));
    api =
        URI.create(first.runChecked("console").path("url").asText())
            .resolve("/api/v1/volumes/v/")
            .toString();
  }

  @AfterAll
  void stop() throws Exception {
    http.close();
    if (joined != null) {
      joined.run("down", "--yes"); // Only a clean stop removes the archive's temporary files.
      joined.close();
    }
    if (first != null) first.close();
  }

  private JsonNode token(String name, String... options) {
    return first.runChecked(
        Stream.concat(Stream.of("group", "token", "add", "--name", name), Stream.of(options))
            .toArray(String[]::new));
  }

  private InputStream download(JsonNode token, String form) throws Exception {
    var request =
        HttpRequest.newBuilder(URI.create(api + "download"))
            .header("Content-Type", "application/x-www-form-urlencoded")
            .POST(
                HttpRequest.BodyPublishers.ofString(
                    "token=" + token.path("token").asText() + form));
    var response = http.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
    assertThat(response.statusCode()).isEqualTo(200);
    assertThat(response.headers().firstValue("Content-Length")).isPresent();
    return response.body();
  }

  private JsonNode get(JsonNode token, String path, String schema) throws Exception {
    var request =
        HttpRequest.newBuilder(URI.create(api + path))
            .header("Authorization", "Bearer " + token.path("token").asText());
    JsonNode answer =
        Cbor.jsonMapper()
            .readTree(http.send(request.build(), HttpResponse.BodyHandlers.ofString()).body());
    assertThat(SchemaValidator.of(schema).violations(answer)).as("%s", answer).isEmpty();
    return answer;
  }

  @Test
  void filesAreReadOnEveryHostAndOnAnOperatorsWorkstation() {
    for (LiveGroup host : List.of(first, joined, operator)) {
      assertThat(
              host.backstay("file", "list", "v", "/")
                  .successJson("file-list")
                  .findValuesAsText("path"))
          .contains("a.txt");
      Path to = directory.resolve("from-" + host.directory().getFileName());
      host.backstay("file", "get", "v", "/a.txt", "--to", to.toString()).successJson("file-get");
      assertThat(to.resolve("a.txt")).hasContent("hello");
    }
  }

  @Test
  void aPointIsRestoredToAnOperatorsWorkstation() {
    Path to = directory.resolve("restored");
    operator
        .backstay("restore", "v", "--to", to.toString(), "--dry-run")
        .successJson("restore-dry-run");
    assertThat(to).doesNotExist();
    operator.backstay("restore", "v", "--to", to.toString()).successJson("restore");
    assertThat(to).hasSameBinaryContentAs(disk);
    assertThat(operator.backstay("restore", "v", "--to", to.toString()).exitCode()).isEqualTo(4);
    operator.runChecked("restore", "v", "--to", to.toString(), "--overwrite", "--yes");
  }

  @Test
  void downloadsThroughTheGatewayAreExactAndLogged() throws Exception {
    JsonNode token = token("bob", "--may", "files");
    first.runChecked("backup", "hash", "v");
    assertThat(get(token, "files?path=/", "api-files").path("entries").findValuesAsText("name"))
        .containsExactly("lost+found", "a.txt", "large");
    assertThat(get(token, "versions?path=/a.txt", "api-versions").findValuesAsText("sizeBytes"))
        .containsExactly("5");
    assertThat(download(token, "&gid=0&path=/a.txt")).hasContent("hello");
    assertThat(Arrays.mismatch(download(token, "").readAllBytes(), Files.readAllBytes(disk)))
        .isNegative();
    Await.until(
        "the download is logged",
        () ->
            first
                .runChecked("group", "log")
                .valueStream()
                .anyMatch(entry ->
                    entry.path("user").asText().startsWith("bob (token")
                        && entry.path("command").asText().equals("download v --gid 0 /a.txt")));
  }

  /** A stolen gateway makes none of its own checks. */
  @Test
  void theArchiveItselfChecksTheTokenAlsoDuringADownload() throws Exception {
    ServerConfig stolen = ServerConfig.read(first.layout().serverConfigFile("g0"));
    String address =
        first
            .runChecked("server", "list")
            .valueStream()
            .filter(server -> server.path("name").asText().equals("a1"))
            .findFirst()
            .orElseThrow()
            .path("address")
            .asText();
    try (NettyNetwork network = new NettyNetwork(ServerProcess.credentials(stolen), Env.system())) {
      GroupDialer dialer =
          new GroupDialer(
              network,
              new HelloHandshake(stolen.group(), "g0", "thief", Optional::empty, Env.system()));
      assertThat(downloadError(dialer.dial("a1", address), Optional.empty(), () -> {}))
          .contains("requires an operator key or an access token");
      assertThat(
              downloadError(
                  dialer.dial("a1", address), signed(token("see", "--may", "see")), () -> {}))
          .contains("does not include");
      assertThat(
              downloadError(
                  dialer.dial("a1", address),
                  signed(token("other", "--may", "files", "--volumes", "w*")),
                  () -> {}))
          .contains("does not cover");
      JsonNode token = token("eve", "--may", "files");
      assertThat(
              downloadError(
                  dialer.dial("a1", address),
                  signed(token),
                  () ->
                      first.runChecked(
                          "group", "token", "revoke", token.at("/claims/id").asText())))
          .contains("revoked");
    }
  }

  private static Optional<SignedContent> signed(JsonNode token) throws BackstayException {
    return Optional.of(TokenCodec.BearerToken.parse(token.path("token").asText()).signedToken());
  }

  /** Downloads the point so slowly that it would take minutes, and returns why that was refused. */
  private static String downloadError(
      Channel channel, Optional<SignedContent> token, Runnable onceBegun) throws Exception {
    try (channel) {
      channel.send(
          Frame.of(
              new Message.OpenFiles(
                  "v", 0, token, Message.OpenFiles.Mode.IMAGE, Optional.empty(), "", 300_000)));
      while (true) {
        Frame frame = channel.receive();
        frame.payload().close();
        if (frame.message() instanceof Message.FileBegin) onceBegun.run();
        if (frame.message() instanceof Message.FilesEnd) return "nothing was refused";
        if (frame.message() instanceof Message.Response(Reply.Refused refused))
          return refused.error().message();
      }
    }
  }

  @Test
  void aKilledArchiveBreaksItsDownloadsAndLeavesNothingBehind() throws Exception {
    JsonNode token = token("carol", "--may", "files");
    try (InputStream file = download(token, "&path=/large");
        InputStream image = download(token, "")) {
      List<ProcessHandle> programs =
          ProcessHandle.of(joined.pid("a1")).orElseThrow().descendants().toList();
      assertThat(programs).isNotEmpty();
      assertThat(temporaryDirectories()).isNotEmpty();

      joined.killAndAwaitNext("a1");

      assertThatThrownBy(file::readAllBytes).isInstanceOf(IOException.class);
      assertThatThrownBy(image::readAllBytes).isInstanceOf(IOException.class);
      Await.until(
          "the programs end",
          () -> programs.stream().allMatch(program -> program.info().command().isEmpty()));
    }
    Await.until("the archive answers", () -> first.backstay("export", "list", "v").exitCode() == 0);
    assertThat(first.runChecked("export", "list", "v")).isEmpty();
    assertThat(first.runChecked("point", "list", "v").toString())
        .doesNotContain("download/", "export/");
    assertThat(temporaryDirectories()).isEmpty();
  }

  private List<String> temporaryDirectories() throws IOException {
    String archive =
        Cbor.hash(ServerConfig.read(joined.layout().serverConfigFile("a1")).directory())
            .substring(0, 8);
    return Stream.of(Path.of(System.getProperty("java.io.tmpdir")).toFile().list())
        .filter(name -> name.startsWith("backstay-files-" + archive))
        .toList();
  }
}

package io.backstay.client.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.client.connection.FakeClientConnection;
import io.backstay.client.point.LocatedPoint;
import io.backstay.files.FileEntry;
import io.backstay.model.Role;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Rules W12 and W13: whatever an archive sends, a copy stays in its place and never falsely looks
 * complete.
 */
class FileClientTest {
  private static final Message END = new Message.FilesEnd(Optional.empty());

  @TempDir private Path directory;
  private final ByteArrayOutputStream downloaded = new ByteArrayOutputStream();
  private final Deque<Frame> script = new ArrayDeque<>();
  private final FileClient files = new FileClient(new FakeClientConnection(new ScriptedArchive()));
  private LocatedPoint point;

  @BeforeEach
  void choosePoint() {
    MemoryServers servers = new MemoryServers(new FastForwardEnv());
    servers.protectLogged("log0", 1);
    point =
        new LocatedPoint(
            "log0",
            new RestoreArchiveChoice("a0", Optional.empty(), Optional.empty()),
            new ChosenPoint(servers.points("log0").getFirst(), Optional.empty()));
  }

  /** An archive that sends the script, and then disconnects. */
  private final class ScriptedArchive implements ServerRpc, Channel {
    @Override
    public Reply call(String server, Command command) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CatalogView fetchCatalog() {
      throw new UnsupportedOperationException();
    }

    @Override
    public Channel openChannel(String server) {
      return this;
    }

    @Override
    public Peer peer() {
      return new Peer("g", "a0", Role.ARCHIVE);
    }

    @Override
    public void send(Frame frame) {}

    @Override
    public Frame receive() throws IOException {
      if (script.isEmpty()) throw new ChannelClosedException("closed");
      return script.remove();
    }

    @Override
    public void close() {
      script.clear();
    }
  }

  private void send(Message message) {
    script.add(Frame.of(message));
  }

  private void found(FileEntry.Kind kind) {
    send(
        new Message.FilesFound(
            List.of(),
            Optional.of("0"),
            new FileEntry("etc", kind, 0, Optional.empty(), Optional.empty()),
            false));
  }

  private void begin(String path, long sizeBytes) {
    send(
        new Message.FileBegin(
            new FileEntry(path, FileEntry.Kind.FILE, sizeBytes, Optional.empty(), Optional.empty()),
            04755,
            Optional.empty()));
  }

  private void bytes(String text) {
    script.add(
        new Frame(
            new Message.FileBytes(), Payload.of(StandardCharsets.UTF_8.encode(text), () -> {})));
  }

  private void file(String path, String text) {
    begin(path, text.length());
    bytes(text);
  }

  private void link(String path, Path target) {
    send(
        new Message.FileBegin(
            new FileEntry(
                path, FileEntry.Kind.LINK, 0, Optional.empty(), Optional.of(target.toString())),
            0777,
            Optional.empty()));
  }

  private FileClient.ExtractResult get() throws Exception {
    return files.extract(point, Optional.empty(), "/etc", directory.resolve("to"));
  }

  private void download() throws Exception {
    files.download(point, Optional.empty(), "/etc", (_, _) -> downloaded);
  }

  private List<String> everything() throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.skip(1).map(path -> directory.relativize(path).toString()).toList();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"../../x", "a/../../../x", "/x", "link/x", "link/new/x"})
  void nothingIsWrittenOutsideTheCopy(String path) throws Exception {
    found(FileEntry.Kind.DIRECTORY);
    link("link", directory);
    file(path, "evil");
    send(END);

    assertThatThrownBy(this::get).isInstanceOf(IOException.class);
    assertThat(everything()).containsExactly("to");
  }

  @Test
  void nothingIsDownloadedFromAFileSystemThatNeededARepair() {
    send(new Message.FilesFound(List.of(), Optional.of("0"), FileEntry.forDirectory("etc"), true));
    send(END);

    assertThatThrownBy(this::download).hasMessageContaining("the file system is damaged");
    assertThat(downloaded.size()).isZero();
  }

  @Test
  void aFileNeverReplacesALinkOrGetsSpecialPermissions() throws Exception {
    found(FileEntry.Kind.DIRECTORY);
    link("same", directory.resolve("victim"));
    file("same", "evil");
    send(END);
    get();

    assertThat(everything())
        .containsExactlyInAnyOrder(
            "to", "to/etc.incomplete", "to/etc.incomplete/same", "to/etc.incomplete/same~2");
    assertThat(
            (int) Files.getAttribute(directory.resolve("to/etc.incomplete/same~2"), "unix:mode")
                & 07777)
        .isEqualTo(0755);
  }

  @Test
  void aCopyThatStartsOverKeepsNothingAndIsNamedIncomplete() throws Exception {
    found(FileEntry.Kind.DIRECTORY);
    file("shifted", "wrong");
    begin("short", 9);
    send(new Message.FilesRestart());
    file("good", "right");
    send(new Message.FilesEnd(Optional.of("damaged")));

    assertThat(get().copied().files()).isOne();
    assertThat(everything()).containsExactly("to", "to/etc.incomplete", "to/etc.incomplete/good");
  }

  @Test
  void aDownloadLacksItsLastByteUntilTheArchiveConfirmsIt() {
    found(FileEntry.Kind.FILE);
    file("", "all bytes");
    send(new Message.FilesEnd(Optional.of("damaged")));

    assertThatThrownBy(this::download).hasMessageContaining("incomplete");
    assertThat(downloaded).hasToString("all byte");
  }

  @Test
  void aPackedFolderHasNoLinksAndNoNamesThatLeadOutside() throws Exception {
    found(FileEntry.Kind.DIRECTORY);
    for (String name : List.of("..\\..\\x", ".. /x", "C:x", "two\nlines", "two_lines"))
      file(name, "text");
    link("link", Path.of("/etc"));
    send(END);
    download();

    List<String> names = new ArrayList<>();
    try (ZipInputStream zip =
        new ZipInputStream(new ByteArrayInputStream(downloaded.toByteArray()))) {
      for (ZipEntry entry; (entry = zip.getNextEntry()) != null; ) names.add(entry.getName());
    }
    assertThat(names)
        .containsExactly(
            "etc/.._.._x",
            "etc/_/x",
            "etc/C_x",
            "etc/two_lines",
            "etc/two_lines~4",
            "etc.links.txt");
  }

  private void restore(ImageFileWriter.OverwritePolicy overwritePolicy) throws Exception {
    try (ImageFileWriter file =
        ImageFileWriter.create(directory.resolve("image"), overwritePolicy)) {
      files.restoreImage(point, file, 0, _ -> {});
    }
  }

  @Test
  void anExistingFileIsReplacedOnlyOnRequestAndOnlyByAnIntactImage() throws Exception {
    long sizeBytes = point.chosen().point().sizeBytes();
    Path image = Files.writeString(directory.resolve("image"), "mine");
    assertThatThrownBy(() -> restore(ImageFileWriter.OverwritePolicy.REFUSE))
        .hasMessageContaining("already exists");

    file("", "x");
    send(END);
    assertThatThrownBy(() -> restore(ImageFileWriter.OverwritePolicy.REPLACE))
        .hasMessageContaining("1 bytes");

    begin("", sizeBytes);
    script.add(
        new Frame(
            new Message.FileBytes(),
            Payload.wrap(ByteBuffer.allocate(1), new int[] {1}, () -> {})));
    assertThatThrownBy(() -> restore(ImageFileWriter.OverwritePolicy.REPLACE))
        .hasMessageContaining("checksum");

    begin("", sizeBytes);
    bytes("cut");
    assertThatThrownBy(() -> restore(ImageFileWriter.OverwritePolicy.REPLACE))
        .hasMessageContaining("broke off");
    assertThat(image).hasContent("mine");
    assertThat(everything()).containsExactly("image");

    begin("", sizeBytes);
    bytes("new");
    send(new Message.FileZeroes(sizeBytes - 3));
    send(END);
    restore(ImageFileWriter.OverwritePolicy.REPLACE);
    assertThat(image).hasSize(sizeBytes);
  }
}

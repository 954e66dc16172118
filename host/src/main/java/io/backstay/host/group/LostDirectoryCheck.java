package io.backstay.host.group;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.device.AtomicFiles;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.server.CloneHeartbeatSender;
import io.backstay.server.OperatorKeyStore;
import io.backstay.server.ServerProcess;
import io.backstay.space.InodeReserve;
import io.backstay.space.SpaceReserve;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that a server no longer has its original directory, because its disk is not mounted or
 * its files are lost. With an empty directory, an archive would report that it has no volumes, and
 * a storage server would create empty volumes.
 *
 * <p>The server's identity is stored both in the directory and next to its configuration. A lost or
 * damaged copy is restored from the other one.
 */
public final class LostDirectoryCheck {
  private static final Logger LOG = LoggerFactory.getLogger(LostDirectoryCheck.class);
  private static final String FILE = "identity";

  /** Files that exist once a server has started, even if it never had a volume. */
  private static final Set<String> IGNORED_FILES =
      Set.of(
          "lost+found",
          "process.lock",
          "nbd",
          CatalogCopy.FILE,
          SpaceReserve.FILE,
          InodeReserve.DIRECTORY,
          KitCopyStore.FILE,
          OperatorKeyStore.FILE,
          ServerProcess.TEMPORAL_MEMBERS,
          ServerProcess.ACTIVE_HOST,
          ServerProcess.INVITATION,
          CloneHeartbeatSender.FILE,
          CloneHeartbeatSender.COPY);

  private final String server;
  private final Path directory;
  private final Path inside;
  private final Path outside;

  /**
   * @param mounted whether the directory was on a different disk from its parent
   * @param format the {@link GroupConfigFile#FORMAT} of all files in the directory. Format 1 lacks
   *     this field
   */
  record DirectoryMarker(
      String name, String uuid, String path, boolean mounted, Optional<Integer> format) {}

  public LostDirectoryCheck(GroupLayout layout, String server) {
    this(server, layout.serverDirectory(server), layout.serverConfigFile(server));
  }

  /**
   * @param config the server's configuration file
   */
  public LostDirectoryCheck(String server, Path directory, Path config) {
    this.server = server;
    this.directory = directory;
    this.inside = directory.resolve(FILE);
    this.outside = config.toAbsolutePath().resolveSibling(server + "." + FILE);
  }

  /** Whether servers of this role store data, so that their directory must be checked. */
  public static boolean appliesTo(Role role) {
    return switch (role) {
      case CATALOG, STORAGE, PROXY, ARCHIVE -> true;
      case WORKER, GATEWAY, OPERATOR, CLIENT -> false; // These roles store no data.
    };
  }

  /** Why the server must not be started; empty if it may be started. Changes nothing. */
  public Optional<ErrorInfo> findStartupError() throws IOException {
    Optional<ErrorInfo> unsupported = checkFormat();
    if (unsupported.isPresent()) return unsupported;
    Path copy = directory.resolve(CloneHeartbeatSender.COPY);
    if (Files.exists(copy)) return Optional.of(copyError(copy));
    Optional<DirectoryMarker> known = read(outside);
    Optional<DirectoryMarker> found = read(inside);
    if (belongsToOtherServer(known, found) && !isFormer(found.orElseThrow()))
      return Optional.of(
          error("%s belongs to another server".formatted(directory))
              .found(
                  "%s with uuid %s, expected %s"
                      .formatted(
                          found.orElseThrow().name(),
                          found.orElseThrow().uuid(),
                          known.orElseThrow().uuid()))
              .next(
                  "mount the disk of %s there, then run 'backstay up'. If that disk is lost, run 'backstay up --replace %s', which quarantines the other server's files"
                      .formatted(server, server)));
    boolean isNew = !Files.exists(outside);
    // Even a damaged identity shows that the disk is mounted.
    if (isNew || found.isPresent() || hasContent()) return Optional.empty();
    return Optional.of(
        error("the directory of %s is empty".formatted(server))
            .found("nothing in " + directory)
            .next(
                "%sif the server's files are lost: backstay up --replace %s"
                    .formatted(
                        wasOnSeparateDisk()
                            ? "mount the server's disk, then run: backstay up; "
                            : "",
                        server)));
  }

  /** The error if another release wrote the directory. Its files are then not lost or damaged. */
  public Optional<ErrorInfo> checkFormat() throws IOException {
    Optional<DirectoryMarker> found = read(inside);
    return (found.isPresent() ? found : read(outside))
        .map(directoryMarker -> directoryMarker.format().orElse(1))
        .filter(format -> format != GroupConfigFile.FORMAT)
        .map(format ->
            new UnsupportedFormatException(directory.toString(), format, GroupConfigFile.FORMAT)
                .error()
                .attempted("start " + server)
                .next(
                    "use the release that wrote it, or unmount or move that directory; nothing was changed"));
  }

  /**
   * The refusal for a duplicate server that was stopped because the original is running. The
   * operator must decide which one to keep.
   */
  private ErrorInfo copyError(Path reason) throws IOException {
    return ErrorInfo.of(
            ErrorCode.ALREADY_RUNNING,
            "%s is a copy of a server that is running on another host".formatted(server))
        .attempted("start " + server)
        .found(new String(AtomicFiles.readUntrusted(reason), StandardCharsets.UTF_8))
        .next(
            "move %s elsewhere, then join this host to the group as a new host. Keep the moved directory: it may contain the only copy of data written here. To use this host instead of the other one, shut down the other host permanently, then run: rm %s && backstay up"
                .formatted(directory, reason));
  }

  private static boolean belongsToOtherServer(
      Optional<DirectoryMarker> known, Optional<DirectoryMarker> found) {
    return known.isPresent() && found.isPresent() && !found.get().uuid().equals(known.get().uuid());
  }

  /**
   * Whether this is an old disk of the server that has since been replaced. An archive or a proxy
   * can resume from such a disk and catch up, as after any rollback. A storage server must not,
   * because its clients have written to the replacement disk in the meantime.
   */
  private boolean isFormer(DirectoryMarker found) {
    return Files.exists(former(found))
        && (Files.exists(directory.resolve("archive")) || Files.exists(directory.resolve("proxy")));
  }

  /** A marker file that exists if the disk with this identity has been replaced. */
  private Path former(DirectoryMarker directoryMarker) {
    return outside.resolveSibling("%s.former-%s".formatted(server, directoryMarker.uuid()));
  }

  /** The server that owns the files; empty if that is this server or is not known. */
  public Optional<String> findOtherOwningServer() throws IOException {
    Optional<DirectoryMarker> found = read(inside);
    return belongsToOtherServer(read(outside), found)
        ? found.map(DirectoryMarker::name)
        : Optional.empty();
  }

  /** Whether the directory was on a separate disk, which may simply be unmounted now. */
  public boolean wasOnSeparateDisk() throws IOException {
    return read(outside).filter(DirectoryMarker::mounted).isPresent();
  }

  private ErrorInfo error(String message) {
    return ErrorInfo.of(ErrorCode.CORRUPT, message).attempted("start " + server);
  }

  /**
   * Called before the server starts serving. Assigns an identity to a new server.
   *
   * @throws BackstayException {@code corrupt} if this is not the server's original directory
   */
  public void verifyOrAssignIdentity() throws IOException, BackstayException {
    Optional<ErrorInfo> wrong = findStartupError();
    if (wrong.isPresent()) throw new BackstayException(wrong.get());
    Files.createDirectories(directory);
    Optional<DirectoryMarker> found = read(inside);
    Optional<DirectoryMarker> known = read(outside);
    DirectoryMarker directoryMarker =
        (found.isPresent() ? found : known).orElseGet(this::newIdentity);
    write(inside, directoryMarker);
    try {
      if (belongsToOtherServer(known, found)) remember(known.orElseThrow());
      write(outside, directoryMarker);
    } catch (FileSystemException e) {
      LOG.warn(
          "cannot write {} ({}), so Backstay will not notice if the disk of {} is ever left"
              + " unmounted",
          outside,
          e.getMessage(),
          server);
    }
  }

  private void remember(DirectoryMarker directoryMarker) throws IOException {
    AtomicFiles.replace(
        former(directoryMarker), Cbor.jsonMapper().writeValueAsBytes(directoryMarker));
  }

  private DirectoryMarker newIdentity() {
    RandomGenerator random = Env.system().random();
    UUID uuid = new UUID(random.nextLong(), random.nextLong());
    return new DirectoryMarker(
        server,
        uuid.toString(),
        directory.toString(),
        isMounted(),
        Optional.of(GroupConfigFile.FORMAT));
  }

  private boolean isMounted() {
    try {
      return !Files.getFileStore(directory).equals(Files.getFileStore(directory.getParent()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Lets a server whose files are lost start with an empty directory. Any files that belong to
   * another server are quarantined.
   *
   * @return the path of the quarantined files
   * @throws BackstayException {@code not-empty} if the server's files are not lost
   */
  public Optional<Path> replaceLostWithEmpty() throws IOException, BackstayException {
    Optional<ErrorInfo> unsupported = checkFormat();
    if (unsupported.isPresent()) throw new BackstayException(unsupported.get());
    Optional<Path> quarantined =
        belongsToOtherServer(read(outside), read(inside))
            ? Optional.of(quarantine())
            : Optional.empty();
    if (read(inside).isPresent() || hasContent())
      throw ErrorCode.NOT_EMPTY
          .exception("the files of %s still exist".formatted(server))
          .attempted("start %s with an empty directory".formatted(server))
          .found("files in " + directory)
          .next("backstay up");
    Optional<DirectoryMarker> lost = read(outside);
    if (lost.isPresent()) remember(lost.get());
    Files.deleteIfExists(outside);
    return quarantined;
  }

  private Path quarantine() throws IOException, BackstayException {
    Path quarantined =
        Path.of("%s.of-another-%d".formatted(directory, Env.system().now().getEpochSecond()));
    try {
      return Files.move(directory, quarantined, StandardCopyOption.ATOMIC_MOVE);
    } catch (FileSystemException e) {
      throw ErrorCode.NOT_EMPTY
          .exception("another server's disk is mounted there")
          .attempted("rename %s to %s".formatted(directory, quarantined))
          .found(String.valueOf(e.getReason()))
          .next("unmount that disk, then run: backstay up --replace %s".formatted(server));
    }
  }

  private boolean hasContent() throws IOException {
    if (!Files.isDirectory(directory)) return false;
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.toList())
        if (!IGNORED_FILES.contains(file.getFileName().toString()) && !hasNoVolumes(file))
          return true;
      return false;
    }
  }

  /** Whether the server has been started before but never had a volume. */
  private static boolean hasNoVolumes(Path role) throws IOException {
    Path volumes = role.resolve("volumes");
    if (!Files.isDirectory(volumes)) return false;
    try (Stream<Path> files = Files.list(volumes)) {
      return files.findAny().isEmpty();
    }
  }

  private static void write(Path file, DirectoryMarker directoryMarker) throws IOException {
    if (read(file).equals(Optional.of(directoryMarker))) return;
    AtomicFiles.replace(file, Cbor.jsonMapper().writeValueAsBytes(directoryMarker));
  }

  /** Empty if the file is missing or damaged; the identity is also stored in a second file. */
  private static Optional<DirectoryMarker> read(Path file) throws IOException {
    if (!Files.exists(file)) return Optional.empty();
    try {
      return Optional.ofNullable(
              Cbor.jsonMapper().readValue(AtomicFiles.readUntrusted(file), DirectoryMarker.class))
          .filter(value -> value.uuid() != null);
    } catch (JsonProcessingException e) {
      LOG.warn("{} is damaged: {}", file, e.getOriginalMessage());
      return Optional.empty();
    }
  }
}

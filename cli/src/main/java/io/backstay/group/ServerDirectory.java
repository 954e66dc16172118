package io.backstay.group;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.device.SmallFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.server.OperatorKeys;
import io.backstay.server.ServerProcess;
import io.backstay.server.SignsOfLife;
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
 * Detects that a server's directory is not its former one: its disk is not mounted, or its files
 * are lost (rule P1). With an empty directory, an archive would report that it has no volumes, and
 * a storage would create empty ones.
 *
 * <p>The same identity is in the directory and next to the server's configuration. If one of them
 * is lost or damaged, it is written again from the other.
 */
public final class ServerDirectory {
  private static final Logger LOG = LoggerFactory.getLogger(ServerDirectory.class);
  private static final String FILE = "identity";

  /** Files that exist after any start, even if the server never had a volume. */
  private static final Set<String> ALWAYS =
      Set.of(
          "lost+found",
          "process.lock",
          "nbd",
          CatalogCopy.FILE,
          SpaceReserve.FILE,
          InodeReserve.DIRECTORY,
          KitCopies.FILE,
          OperatorKeys.FILE,
          ServerProcess.TEMPORAL_MEMBERS,
          SignsOfLife.FILE,
          SignsOfLife.COPY);

  private final String server;
  private final Path directory;
  private final Path inside;
  private final Path outside;

  /**
   * @param mounted whether the directory was on another disk than its parent directory
   */
  record Identity(String name, String uuid, String path, boolean mounted) {}

  public ServerDirectory(Layout layout, String server) {
    this(server, layout.serverDirectory(server), layout.config(server));
  }

  /**
   * @param config the server's configuration file
   */
  public ServerDirectory(String server, Path directory, Path config) {
    this.server = server;
    this.directory = directory;
    this.inside = directory.resolve(FILE);
    this.outside = config.toAbsolutePath().resolveSibling(server + "." + FILE);
  }

  /** Whether a server of this role would accept an empty directory as its own. */
  public static boolean isOf(Role role) {
    return switch (role) {
      case CATALOG, STORAGE, PROXY, ARCHIVE -> true;
      case WORKER, OPERATOR, CLIENT -> false; // These roles store no data.
    };
  }

  /** The reason why the server must not be started; empty if there is none. Changes nothing. */
  public Optional<Refusal> look() throws IOException {
    Path copy = directory.resolve(SignsOfLife.COPY);
    if (Files.exists(copy)) return Optional.of(isCopy(copy));
    Optional<Identity> known = read(outside);
    Optional<Identity> found = read(inside);
    if (isOfAnother(known, found) && !isFormer(found.orElseThrow()))
      return Optional.of(
          refusal("%s belongs to another server".formatted(directory))
              .found(
                  "%s with uuid %s, expected %s"
                      .formatted(
                          found.orElseThrow().name(),
                          found.orElseThrow().uuid(),
                          known.orElseThrow().uuid()))
              .next(
                  "mount the disk of %s there, then: backstay up; if its files are lost: backstay up --replace %s, which puts the others aside"
                      .formatted(server, server)));
    boolean isNew = !Files.exists(outside);
    // If there is a damaged identity, the disk is mounted.
    if (isNew || found.isPresent() || holdsAnything()) return Optional.empty();
    return Optional.of(
        refusal("the directory of %s is empty".formatted(server))
            .found("nothing in " + directory)
            .next(
                "%sif its files are lost: backstay up --replace %s"
                    .formatted(wasMounted() ? "mount its disk, then: backstay up; " : "", server)));
  }

  /** It was stopped because its original lives. Only a person knows which one should stay. */
  private Refusal isCopy(Path reason) throws IOException {
    return Refusal.of(
            RefusalCode.ALREADY_RUNNING,
            "%s is a copy of a server that works on another machine".formatted(server))
        .attempted("start " + server)
        .found(new String(SmallFile.read(reason), StandardCharsets.UTF_8))
        .next(
            "move %s away and let this machine join as another host. Keep that directory: it may have the only copy of what was written here. If you want to keep this one and not the other, switch the other one off for good, then: rm %s && backstay up"
                .formatted(directory, reason));
  }

  /** Whether the files are those of another server, perhaps a copy. */
  private static boolean isOfAnother(Optional<Identity> known, Optional<Identity> found) {
    return known.isPresent() && found.isPresent() && !found.get().uuid().equals(known.get().uuid());
  }

  /**
   * Whether this is a disk that the server had before it was replaced. An archive or a proxy
   * continues with it and gets what is missing, as with any older copy of its disk. A storage must
   * not do that, because its clients have written to the other disk since then.
   */
  private boolean isFormer(Identity found) {
    return Files.exists(former(found))
        && (Files.exists(directory.resolve("archive")) || Files.exists(directory.resolve("proxy")));
  }

  /** A file that exists if the server was replaced after it had this identity. */
  private Path former(Identity identity) {
    return outside.resolveSibling("%s.former-%s".formatted(server, identity.uuid()));
  }

  /** The name of the server to which the files belong, if it is not this one. */
  public Optional<String> otherOwner() throws IOException {
    Optional<Identity> found = read(inside);
    return isOfAnother(read(outside), found) ? found.map(Identity::name) : Optional.empty();
  }

  /** Whether the directory was a separate disk. If so, it is perhaps only not mounted. */
  public boolean wasMounted() throws IOException {
    return read(outside).filter(Identity::mounted).isPresent();
  }

  private Refusal refusal(String message) {
    return Refusal.of(RefusalCode.CORRUPT, message).attempted("start " + server);
  }

  /**
   * Called before the server starts to serve. A new server gets its identity.
   *
   * @throws RefusedException {@code corrupt} if this is not the directory that the server had
   */
  public void claim() throws IOException, RefusedException {
    Optional<Refusal> wrong = look();
    if (wrong.isPresent()) throw new RefusedException(wrong.get());
    Files.createDirectories(directory);
    Optional<Identity> found = read(inside);
    Optional<Identity> known = read(outside);
    Identity identity = (found.isPresent() ? found : known).orElseGet(this::fresh);
    write(inside, identity);
    try {
      if (isOfAnother(known, found)) remember(known.orElseThrow());
      write(outside, identity);
    } catch (FileSystemException e) {
      LOG.warn(
          "{} cannot be written ({}): if the disk of {} is not mounted one day, nobody will notice",
          outside,
          e.getMessage(),
          server);
    }
  }

  /** From now on, the disk with this identity is a former one. */
  private void remember(Identity identity) throws IOException {
    SmallFile.replace(former(identity), Cbor.json().writeValueAsBytes(identity));
  }

  private Identity fresh() {
    RandomGenerator random = Time.system().random();
    UUID uuid = new UUID(random.nextLong(), random.nextLong());
    return new Identity(server, uuid.toString(), directory.toString(), isMounted());
  }

  private boolean isMounted() {
    try {
      return !Files.getFileStore(directory).equals(Files.getFileStore(directory.getParent()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Lets a server start with an empty directory, because its files are lost. Files of another
   * server are moved aside.
   *
   * @return the new path of these files
   * @throws RefusedException {@code not-empty} if the files are not lost
   */
  public Optional<Path> replace() throws IOException, RefusedException {
    Optional<Path> aside =
        isOfAnother(read(outside), read(inside)) ? Optional.of(putAside()) : Optional.empty();
    if (read(inside).isPresent() || holdsAnything())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_EMPTY, "the files of %s are not lost".formatted(server))
              .attempted("start %s with an empty directory".formatted(server))
              .found("files in " + directory)
              .next("backstay up"));
    Optional<Identity> lost = read(outside);
    if (lost.isPresent()) remember(lost.get());
    Files.deleteIfExists(outside);
    return aside;
  }

  private Path putAside() throws IOException, RefusedException {
    Path aside =
        Path.of("%s.of-another-%d".formatted(directory, Time.system().now().getEpochSecond()));
    try {
      return Files.move(directory, aside, StandardCopyOption.ATOMIC_MOVE);
    } catch (FileSystemException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_EMPTY, "the disk of another server is there")
              .attempted("rename %s to %s".formatted(directory, aside))
              .found(String.valueOf(e.getReason()))
              .next("unmount it, then: backstay up --replace %s".formatted(server)));
    }
  }

  private boolean holdsAnything() throws IOException {
    if (!Files.isDirectory(directory)) return false;
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.toList())
        if (!ALWAYS.contains(file.getFileName().toString()) && !isWithoutVolumes(file)) return true;
      return false;
    }
  }

  /** Whether the role was started before and never had a volume. */
  private static boolean isWithoutVolumes(Path role) throws IOException {
    Path volumes = role.resolve("volumes");
    if (!Files.isDirectory(volumes)) return false;
    try (Stream<Path> files = Files.list(volumes)) {
      return files.findAny().isEmpty();
    }
  }

  private static void write(Path file, Identity identity) throws IOException {
    if (read(file).equals(Optional.of(identity))) return;
    SmallFile.replace(file, Cbor.json().writeValueAsBytes(identity));
  }

  /** Also empty if the file is damaged: the other copy has the same content. */
  private static Optional<Identity> read(Path file) throws IOException {
    if (!Files.exists(file)) return Optional.empty();
    try {
      return Optional.ofNullable(Cbor.json().readValue(SmallFile.read(file), Identity.class))
          .filter(its -> its.uuid() != null);
    } catch (JsonProcessingException e) {
      LOG.warn("{} is damaged: {}", file, e.getOriginalMessage());
      return Optional.empty();
    }
  }
}

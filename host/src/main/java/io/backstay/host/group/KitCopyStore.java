package io.backstay.host.group;

import io.backstay.device.AtomicFiles;
import io.backstay.device.FileDirectory;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.KitTrailer;
import io.backstay.platform.Env;
import io.backstay.server.ServerProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a copy of the newest recovery kit in the directory of each archive. An archive's disk and
 * the passphrase are therefore enough to restore the group. Files that are missing from the group's
 * directory are also restored from these copies.
 */
public final class KitCopyStore {
  /** Changes to the group reach the kits within this time. */
  static final Duration UPDATE_INTERVAL = Duration.ofSeconds(5);

  private static final Logger LOG = LoggerFactory.getLogger(KitCopyStore.class);
  static final String FILE = ServerProcess.KIT_FILE;
  private static final String PREVIOUS_FILE = "earlier-recovery.kit";

  private final GroupLayout layout;
  private final Env env;
  private long dueNanos;
  private String lastError = "";
  private Optional<RecoveryKit> last = Optional.empty();

  public KitCopyStore(GroupLayout layout, Env env) {
    this.layout = layout;
    this.env = env;
    this.dueNanos = env.nanoTime();
  }

  /**
   * Updates the copies if an update is due.
   *
   * @return whether the group has changed since the last call
   */
  public boolean updateIfDue() {
    if (env.nanoTime() - dueNanos < 0) return false;
    dueNanos = env.nanoTime() + UPDATE_INTERVAL.toNanos();
    try {
      Optional<KitKey> key = KitKey.read(layout.directory());
      if (key.isEmpty() && files(layout).isEmpty()) {
        key = Optional.of(KitKey.generateRandom(env.random()));
        key.get().write(layout.directory());
      }
      // Without the key, leave the kits unchanged: somebody may still know their passphrase.
      boolean hasChanged = key.isPresent() && update(key.get());
      lastError = "";
      return hasChanged;
    } catch (IOException e) {
      if (!e.toString().equals(lastError))
        LOG.warn("the recovery kits were not updated: {}", e.toString());
      lastError = e.toString();
      return false;
    }
  }

  private boolean update(KitKey key) throws IOException {
    if (!new GroupFilesChecker(layout).brokenFiles().isEmpty())
      return false; // Do not overwrite the copies with broken files.
    restoreArchiveKeys(layout, LOG::warn);
    RecoveryKit newest = RecoveryKit.fromGroupDirectory(layout.directory(), env.now());
    boolean hasChanged = last.filter(newest::hasSameFiles).isEmpty();
    last = Optional.of(newest);
    byte[] kit = newest.encrypt(key, env.random());
    for (Path copy : directories()) {
      if (Files.exists(copy)) {
        byte[] former = AtomicFiles.readUntrusted(copy);
        if (isSame(former, key, newest)) continue;
        KitTrailer.requireKeepsKeys(former, kit, copy.getParent().toString());
        // Keep a kit that does not match the stored key: somebody may know its passphrase.
        if (!RecoveryKit.isEncryptedWith(key, former))
          Files.move(copy, copy.resolveSibling(PREVIOUS_FILE), StandardCopyOption.REPLACE_EXISTING);
      }
      write(copy, kit);
      LOG.info("{} was updated with the group's newest files", copy);
    }
    return hasChanged;
  }

  private static boolean isSame(byte[] copy, KitKey key, RecoveryKit newest) throws IOException {
    try {
      return RecoveryKit.decrypt(copy, key).hasSameFiles(newest);
    } catch (BackstayException e) {
      return false; // The kit is damaged, or this key does not open it.
    }
  }

  /**
   * Writes a new kit to every archive whose disk is mounted.
   *
   * @return the archives that received the kit
   */
  public List<String> write(byte[] kit) throws IOException {
    List<String> written = new ArrayList<>();
    for (Path copy : directories()) {
      write(copy, kit);
      written.add(copy.getParent().getFileName().toString());
    }
    return written;
  }

  /** Stores the kit of a group that was created on another host. */
  public static void store(GroupLayout layout, String archive, byte[] kit) throws IOException {
    write(layout.serverDirectory(archive).resolve(FILE), kit);
  }

  private static void write(Path copy, byte[] kit) throws IOException {
    KitTrailer.replaceKeepingKeys(FileDirectory.openOrCreate(copy.getParent()), FILE, kit);
  }

  private List<Path> directories() throws IOException {
    List<Path> places = new ArrayList<>();
    for (ServerRecord archive : GroupConfigFile.read(layout).servers(Role.ARCHIVE)) {
      Path directory = layout.serverDirectory(archive.name());
      boolean exists =
          Files.isDirectory(directory)
              && new LostDirectoryCheck(layout, archive.name()).findStartupError().isEmpty();
      if (exists) places.add(directory.resolve(FILE));
    }
    return places;
  }

  /** All existing kits, newest first. Works even if nothing else remains of the group. */
  public static List<Path> files(GroupLayout layout) throws IOException {
    if (!Files.isDirectory(layout.serversDirectory())) return List.of();
    try (Stream<Path> directories = Files.list(layout.serversDirectory())) {
      return directories
          .filter(path -> !new GatewaySystemUser(layout).owns(path))
          .map(path -> path.resolve(FILE))
          .filter(Files::exists)
          .sorted(Comparator.comparingLong((Path kit) -> kit.toFile().lastModified()).reversed())
          .toList();
    }
  }

  /** The content of the existing kits that a passphrase protects, newest first. */
  public static List<byte[]> readProtectedKits(GroupLayout layout) throws IOException {
    List<byte[]> kits = new ArrayList<>();
    for (Path file : files(layout)) kits.add(AtomicFiles.readUntrusted(file));
    return kits.stream().filter(RecoveryKit::hasPassphrase).toList();
  }

  /** Puts back lost keys of encrypted archives, so that the next kit has all of them. */
  public static void restoreArchiveKeys(GroupLayout layout, Consumer<String> onProgress)
      throws IOException {
    Optional<KitKey> key = KitKey.read(layout.directory());
    if (key.isEmpty()) return;
    for (ServerRecord archive : GroupConfigFile.read(layout).servers(Role.ARCHIVE)) {
      Path file = layout.serverDirectory(archive.name()).resolve(FILE);
      RecoveryKit kit;
      try {
        kit = RecoveryKit.decrypt(AtomicFiles.readUntrusted(file), key.get());
      } catch (BackstayException | IOException e) {
        LOG.debug("{} is not used: {}", file, e.toString());
        continue;
      }
      GroupFilesChecker.restore(
          layout, kit, kit.findLostArchiveKeys(layout.directory()), onProgress);
    }
  }

  /** The newest kit that can be decrypted with the group's own key. */
  static Optional<RecoveryKit> newest(GroupLayout layout) throws IOException {
    Optional<KitKey> key = KitKey.read(layout.directory());
    if (key.isEmpty()) return Optional.empty();
    List<RecoveryKit> kits = new ArrayList<>();
    for (Path file : files(layout)) {
      try {
        kits.add(RecoveryKit.decrypt(AtomicFiles.readUntrusted(file), key.get()));
      } catch (BackstayException e) {
        LOG.debug("{} is not used: {}", file, e.error().message());
      }
    }
    return kits.stream().max(Comparator.comparing(RecoveryKit::createdAt));
  }
}

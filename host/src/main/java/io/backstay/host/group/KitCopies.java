package io.backstay.host.group;

import io.backstay.device.FileDirectory;
import io.backstay.device.SmallFile;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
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
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a copy of the newest recovery kit in the directory of each archive (rule P15). An archive's
 * disk and the passphrase are therefore enough to restore the group. Files that are missing from
 * the group's directory are also restored from these copies.
 */
public final class KitCopies {
  /** Changes to the group reach the kits within this time. */
  static final Duration EVERY = Duration.ofSeconds(5);

  private static final Logger LOG = LoggerFactory.getLogger(KitCopies.class);
  static final String FILE = ServerProcess.KIT_FILE;
  private static final String EARLIER = "earlier-recovery.kit";

  private final Layout layout;
  private final Time time;
  private long dueNanos;
  private String lastTrouble = "";
  private Optional<RecoveryKit> last = Optional.empty();

  public KitCopies(Layout layout, Time time) {
    this.layout = layout;
    this.time = time;
    this.dueNanos = time.nanos();
  }

  /**
   * Updates the copies if an update is due.
   *
   * @return whether the group has changed since the last call
   */
  public boolean look() {
    if (time.nanos() - dueNanos < 0) return false;
    dueNanos = time.nanos() + EVERY.toNanos();
    try {
      Optional<KitKey> key = KitKey.read(layout.directory());
      if (key.isEmpty() && files(layout).isEmpty()) {
        key = Optional.of(KitKey.withoutPassphrase(time.random()));
        key.get().write(layout.directory());
      }
      // Without the key, leave the kits unchanged: somebody may still know their passphrase.
      boolean hasChanged = key.isPresent() && update(key.get());
      lastTrouble = "";
      return hasChanged;
    } catch (IOException e) {
      if (!e.toString().equals(lastTrouble))
        LOG.warn("the recovery kits were not updated: {}", e.toString());
      lastTrouble = e.toString();
      return false;
    }
  }

  private boolean update(KitKey key) throws IOException {
    if (!new GroupFiles(layout).broken().isEmpty())
      return false; // Do not overwrite the copies with broken files.
    RecoveryKit newest = RecoveryKit.of(layout.directory(), time.now());
    boolean hasChanged = last.filter(newest::isSameAs).isEmpty();
    last = Optional.of(newest);
    for (Path copy : places()) {
      if (Files.exists(copy)) {
        byte[] former = SmallFile.read(copy);
        if (isSame(former, key, newest)) continue;
        // Keep a kit that does not match the stored key: somebody may know its passphrase.
        if (!RecoveryKit.isOf(key, former))
          Files.move(copy, copy.resolveSibling(EARLIER), StandardCopyOption.REPLACE_EXISTING);
      }
      write(copy, newest.encrypted(key, time.random()));
      LOG.info("{} was updated with the group's newest files", copy);
    }
    return hasChanged;
  }

  private static boolean isSame(byte[] copy, KitKey key, RecoveryKit newest) throws IOException {
    try {
      return RecoveryKit.decrypted(copy, key).isSameAs(newest);
    } catch (RefusedException e) {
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
    for (Path copy : places()) {
      write(copy, kit);
      written.add(copy.getParent().getFileName().toString());
    }
    return written;
  }

  /** Stores the kit of a group that was created on another host. */
  public static void store(Layout layout, String archive, byte[] kit) throws IOException {
    write(layout.serverDirectory(archive).resolve(FILE), kit);
  }

  private static void write(Path copy, byte[] kit) throws IOException {
    FileDirectory.at(copy.getParent()).publish(FILE, kit);
  }

  private List<Path> places() throws IOException {
    List<Path> places = new ArrayList<>();
    for (ServerRecord archive : GroupFile.read(layout).servers(Role.ARCHIVE)) {
      Path directory = layout.serverDirectory(archive.name());
      boolean isThere =
          Files.isDirectory(directory)
              && new ServerDirectory(layout, archive.name()).look().isEmpty();
      if (isThere) places.add(directory.resolve(FILE));
    }
    return places;
  }

  /** All existing kits, newest first. Works even if nothing else remains of the group. */
  public static List<Path> files(Layout layout) throws IOException {
    if (!Files.isDirectory(layout.servers())) return List.of();
    try (Stream<Path> directories = Files.list(layout.servers())) {
      return directories
          .filter(one -> !new GatewayUser(layout).owns(one))
          .map(one -> one.resolve(FILE))
          .filter(Files::exists)
          .sorted(Comparator.comparingLong((Path kit) -> kit.toFile().lastModified()).reversed())
          .toList();
    }
  }

  /** The content of the existing kits that a passphrase protects, newest first. */
  public static List<byte[]> withPassphrase(Layout layout) throws IOException {
    List<byte[]> kits = new ArrayList<>();
    for (Path file : files(layout)) kits.add(SmallFile.read(file));
    return kits.stream().filter(RecoveryKit::hasPassphrase).toList();
  }

  /** The newest kit that can be decrypted with the group's own key. */
  static Optional<RecoveryKit> newest(Layout layout) throws IOException {
    Optional<KitKey> key = KitKey.read(layout.directory());
    if (key.isEmpty()) return Optional.empty();
    List<RecoveryKit> kits = new ArrayList<>();
    for (Path file : files(layout)) {
      try {
        kits.add(RecoveryKit.decrypted(SmallFile.read(file), key.get()));
      } catch (RefusedException e) {
        LOG.debug("{} is not used: {}", file, e.refusal().message());
      }
    }
    return kits.stream().max(Comparator.comparing(RecoveryKit::made));
  }
}

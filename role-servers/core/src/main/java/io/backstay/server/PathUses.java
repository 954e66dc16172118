package io.backstay.server;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.metadata.TwinFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.DeviceStack;
import io.backstay.seam.Devices;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the users of files and block devices on this host, so that each path has only one user
 * (rule K9). A second use is refused before any write, even if that use refers to the file by
 * another name or comes from another group.
 *
 * <p>Each server has its own file in a directory shared by all servers on the host. A server writes
 * its intended use to that file first, and only then reads the other servers' files. If two servers
 * claim the same path at the same time, at most one succeeds, and both may be refused.
 */
public final class PathUses {
  private static final Logger LOG = LoggerFactory.getLogger(PathUses.class);

  /** Marker file in the server's directory. The server's uses are valid while it exists. */
  private static final String MARKER = "uses-paths";

  private static final String UNFINISHED = ".tmp";

  /** Subdirectory of the root user's directory, for local servers that run as another user. */
  public static final String OTHER_USER = "backstay";

  /**
   * A server's entry in the shared directory.
   *
   * @param marker path of a file that is deleted together with the server. Other releases read this
   *     field, so its name must not change
   * @param files Backstay's directories, which must not contain a target or source
   */
  private record Owner(
      String group, String server, String marker, List<String> files, List<PathUse> uses) {
    private Owner {
      files = List.copyOf(files);
      uses = List.copyOf(uses);
    }

    Owner with(List<PathUse> newUses) {
      return new Owner(group, server, marker, files, newUses);
    }
  }

  private final Directory machine;
  private final Devices devices;
  private final TwinFile<Owner> file;
  private final String fileName;
  private final Guard lock = new Guard();
  private Owner self;

  /**
   * @param machine shared by all servers on this host
   * @param own the server's directory
   * @param files Backstay's other directories
   */
  public PathUses(
      Directory machine, Devices devices, ServerConfig config, Directory own, List<String> files)
      throws IOException {
    this.machine = machine;
    this.devices = devices;
    List<String> all = new ArrayList<>(files);
    all.add(own.description());
    String marker = own.description() + "/" + MARKER;
    this.self = new Owner(config.group(), config.name(), marker, all, List.of());
    // The name is stable across restarts of this server, but differs for a copy of its directory.
    this.fileName = "%s-%s".formatted(config.name(), Cbor.hash(marker).substring(0, 16));
    this.file = new TwinFile<>(machine, fileName, Owner.class);
    own.append(MARKER).close();
    own.sync();
  }

  private PathUses(Directory machine, Devices devices) {
    this.machine = machine;
    this.devices = devices;
    this.self = new Owner("", "", "", List.of(), List.of());
    this.fileName = "";
    this.file = null;
  }

  /**
   * Checks that a path is unused before a command writes to it directly, without a server.
   *
   * @param machine the directory that the servers share
   * @throws RefusedException {@code in-use}, naming the user of the path
   */
  public static void requireUnused(String path, Directory machine, Devices devices)
      throws RefusedException, IOException {
    PathUse wanted = new PathUse(PathUse.Kind.TARGET, "none", path);
    Optional<String> user = new PathUses(machine, devices).otherUser(wanted);
    if (user.isPresent())
      throw new RefusedException(
          Refusal.of(RefusalCode.IN_USE, "%s is %s".formatted(path, user.get()))
              .found("it is " + user.get())
              .next("write to another file, such as one that 'backstay restore' created"));
  }

  /** At startup, replaces the server's previous uses with those in its durable records. */
  public void begin(List<PathUse> uses) throws IOException {
    try (var _ = lock.hold()) {
      publish(self.with(uses));
    }
  }

  /**
   * Durably marks the path as in use until {@link #end} is called. Idempotent.
   *
   * @throws RefusedException {@code in-use}, naming the user of the path; nothing was written
   */
  public void take(PathUse wanted) throws RefusedException, IOException {
    try (var _ = lock.hold()) {
      PathUse use =
          new PathUse(wanted.kind(), wanted.volume(), wanted.path(), identity(wanted.path()));
      Owner before = self;
      List<PathUse> uses = new ArrayList<>(before.uses());
      uses.removeIf(use::isSameAs);
      uses.add(use);
      publish(before.with(uses));
      Optional<String> other = otherUser(use);
      if (other.isEmpty()) return;
      publish(before);
      throw refused(use, other.get());
    }
  }

  /**
   * Throws if {@link #take} would refuse this use. Changes nothing.
   *
   * @throws RefusedException {@code in-use}
   */
  public void requireFree(PathUse wanted) throws RefusedException, IOException {
    Optional<String> other = otherUser(wanted);
    if (other.isPresent()) throw refused(wanted, other.get());
  }

  boolean has(PathUse use) {
    try (var _ = lock.hold()) {
      return self.uses().stream().anyMatch(use::isSameAs);
    }
  }

  /** Releases the path. Idempotent. */
  public void end(PathUse use) throws IOException {
    try (var _ = lock.hold()) {
      List<PathUse> uses = new ArrayList<>(self.uses());
      if (uses.removeIf(use::isSameAs)) publish(self.with(uses));
    }
  }

  /** Paths of the plain volumes that this server backs up. */
  public List<String> sources() {
    try (var _ = lock.hold()) {
      return self.uses().stream()
          .filter(use -> use.kind() == PathUse.Kind.SOURCE)
          .map(PathUse::path)
          .toList();
    }
  }

  private void publish(Owner next) throws IOException {
    file.publish(next);
    self = next;
  }

  private static RefusedException refused(PathUse wanted, String other) {
    return new RefusedException(
        Refusal.of(RefusalCode.IN_USE, "%s is %s".formatted(wanted.path(), other))
            .attempted("use %s as %s".formatted(wanted.path(), wanted.words()))
            .found("it is " + other)
            .next(
                wanted.kind() == PathUse.Kind.TARGET
                    ? "restore to another path, or use 'backstay export open %s' to access a point without copying it"
                        .formatted(wanted.volume())
                    : "specify another file or device. To convert a volume to the other kind, first release its source with 'backstay volume retire'"));
  }

  /** Describes any conflicting user of the data at the wanted path. */
  public Optional<String> otherUser(PathUse wanted) throws IOException {
    DeviceStack stack = devices.stack(wanted.path());
    if (stack.around().contains(DeviceStack.POOL))
      return Optional.of("in the directory of a pool, on one of its disks");
    // A killed process cannot exit while it waits for I/O, and this I/O needs the next process.
    if (stack.isOnAttachedVolume() && !self.server().isEmpty())
      return Optional.of(
          "on an attached volume, where a restarting storage server would wait for itself");
    String identity = wanted.identity().isEmpty() ? identity(wanted.path()) : wanted.identity();
    for (Owner owner : owners()) {
      boolean own = owner.marker().equals(self.marker());
      for (PathUse use : owner.uses()) {
        if (own && use.isMovedOrSame(wanted)) continue;
        boolean inOrder = owner.group().equals(self.group()) && use.mayShare(wanted);
        if (!inOrder && meets(wanted, stack, identity, use)) return Optional.of(words(use, owner));
      }
      for (String directory : owner.files()) {
        Optional<DeviceStack> files = stackOf(directory);
        if (files.isEmpty()) continue;
        boolean inside = stack.liesIn(files.get());
        boolean below = wanted.kind() != PathUse.Kind.SOURCE && files.get().liesIn(stack);
        if (inside || below) return Optional.of(where(owner, directory, wanted.path(), inside));
      }
    }
    return Optional.empty();
  }

  private boolean meets(PathUse wanted, DeviceStack stack, String identity, PathUse use) {
    boolean tellsFiles = !identity.isEmpty() && !identity.startsWith(Devices.INODE_ONLY);
    if (tellsFiles && identity.equals(use.identity())) return true;
    Optional<DeviceStack> deviceStack = stackOf(use.path());
    if (deviceStack.isEmpty()) return false;
    // Reading a whole disk is allowed even if files on that disk are in use.
    return stack.overlaps(deviceStack.get())
        || wanted.kind() != PathUse.Kind.SOURCE && deviceStack.get().liesIn(stack)
        || use.kind() != PathUse.Kind.SOURCE && stack.liesIn(deviceStack.get());
  }

  private String words(PathUse use, Owner owner) {
    return self.group().isEmpty() || owner.group().equals(self.group())
        ? use.words()
        : "%s in another group (%s, server %s)"
            .formatted(use.words(), owner.group(), owner.server());
  }

  private static String where(Owner owner, String directory, String path, boolean inside) {
    if (!inside) return "the disk on which server %s keeps its files".formatted(owner.server());
    int at = path.indexOf("/volumes/");
    String volume = at < 0 ? "" : path.substring(at + "/volumes/".length()).replaceAll("/.*", "");
    return volume.isEmpty()
        ? "one of Backstay's own files, in " + directory
        // A server's directories may contain the directories of other servers in its group.
        : "a file that belongs to volume %s%s"
            .formatted(
                volume,
                owner.marker().equals(directory + "/" + MARKER)
                    ? " at server " + owner.server()
                    : "");
  }

  /** Empty if the path does not exist or this process cannot access it. */
  private Optional<DeviceStack> stackOf(String path) {
    try {
      return Optional.of(devices.stack(path));
    } catch (IOException e) {
      LOG.debug("{} cannot be compared: {}", path, e.getMessage());
      return Optional.empty();
    }
  }

  private String identity(String path) throws IOException {
    try {
      return devices.deviceIdentity(path);
    } catch (NoSuchFileException e) {
      return "";
    }
  }

  /** All servers on this host whose directories exist, including this one. */
  private List<Owner> owners() throws IOException {
    List<Owner> owners = new ArrayList<>(List.of(self));
    for (String name : machine.list()) {
      if (name.equals(OTHER_USER)) continue;
      Optional<Owner> other = other(machine, name);
      if (other.isEmpty()) continue;
      if (isGone(other.get().marker())) {
        machine.delete(name);
        machine.delete(name + TwinFile.COPY);
      } else owners.add(other.get());
    }
    if (!machine.has(OTHER_USER)) return owners;
    Directory others = machine.child(OTHER_USER);
    for (String name : others.list())
      other(others, name).filter(owner -> !isGone(owner.marker())).ifPresent(owners::add);
    return owners;
  }

  private Optional<Owner> other(Directory directory, String name) throws IOException {
    boolean isOther =
        !name.equals(fileName) && !name.endsWith(UNFINISHED) && !name.endsWith(TwinFile.COPY);
    try {
      return isOther ? read(directory, name) : Optional.empty();
    } catch (NoSuchFileException e) {
      return Optional
          .empty(); // Another server has just removed this file because its owner no longer exists.
    } catch (UnsupportedFormatException e) {
      // Entries outlive their servers, and a deleted group must not block this host forever.
      String text = new String(directory.read(name), StandardCharsets.UTF_8);
      JsonNode marker = Cbor.json().readTree(text.substring(text.indexOf('\n') + 1)).path("marker");
      if (marker.isTextual() && isGone(marker.textValue())) return Optional.empty();
      throw e;
    }
  }

  /** Does not repair a damaged file, because only the file's owner may write to it. */
  private static Optional<Owner> read(Directory directory, String name) throws IOException {
    try {
      return new MetadataFile<>(directory, name, Owner.class).load();
    } catch (DamagedMetadataException e) {
      LOG.warn("{}; using its copy", e.getMessage());
      return new MetadataFile<>(directory, name + TwinFile.COPY, Owner.class).load();
    }
  }

  /** Whether the server's directory was deleted, which releases all its paths. */
  private boolean isGone(String marker) {
    try {
      return devices.examine(marker).kind() == DeviceFacts.Kind.ABSENT;
    } catch (IOException e) {
      return false;
    }
  }
}

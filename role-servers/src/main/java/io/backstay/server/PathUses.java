package io.backstay.server;

import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.metadata.TwinFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.DeviceStack;
import io.backstay.seam.Devices;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the users of files and block devices on this machine: each path has only one user (rule
 * K9). A second use is refused before any write, also if it has another name for the same file or
 * belongs to another group.
 *
 * <p>Each server has a file of its own in a directory that all servers of the machine share. It
 * first writes its own intended use there, and only then reads the files of the others. If two
 * servers want the same path at the same moment, both may be refused, but never do both continue.
 */
public final class PathUses {
  private static final Logger LOG = LoggerFactory.getLogger(PathUses.class);

  /** File in the server's directory. While it exists, the server's uses count. */
  private static final String MARKER = "uses-paths";

  private static final String UNFINISHED = ".tmp";

  /** Directory in that of root, for the servers of this machine that run as another user. */
  public static final String OTHER_USER = "backstay";

  /**
   * A server's entry in the shared directory.
   *
   * @param marker path of a file that is deleted together with the server
   * @param files directories of Backstay, in which no target or source may be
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
   * @param machine shared by all servers of this machine
   * @param own the server's directory
   * @param files other directories of Backstay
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
    // The name is the same for the next process of this server, but different for a copy of its
    // directory.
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
   * For a command that writes to a path, without a server.
   *
   * @param machine the directory that the servers share
   * @throws RefusedException {@code in-use}, with the user of the path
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

  /** At the start of the server: replaces its former uses by those in its durable records. */
  public void begin(List<PathUse> uses) throws IOException {
    try (var _ = lock.hold()) {
      publish(self.with(uses));
    }
  }

  /**
   * Records the use of the path, durably, until {@link #end}. The same use again changes nothing.
   *
   * @throws RefusedException {@code in-use}, with the user of the path; then nothing was written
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

  /** Whether this server uses the path so already. */
  boolean has(PathUse use) {
    try (var _ = lock.hold()) {
      return self.uses().stream().anyMatch(use::isSameAs);
    }
  }

  /** Ends the use. May be repeated. */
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
                    ? "restore to another path; 'backstay export %s' serves a point without copying it"
                        .formatted(wanted.volume())
                    : "give another file or device"));
  }

  /** Another user of the same data, in words for people. */
  public Optional<String> otherUser(PathUse wanted) throws IOException {
    DeviceStack stack = devices.stack(wanted.path());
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
    Optional<DeviceStack> its = stackOf(use.path());
    if (its.isEmpty()) return false;
    // A disk may be read while one of its file systems contains files in use.
    return stack.overlaps(its.get())
        || wanted.kind() != PathUse.Kind.SOURCE && its.get().liesIn(stack)
        || use.kind() != PathUse.Kind.SOURCE && stack.liesIn(its.get());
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
        // The directories of a server include those of other servers of its group.
        : "a file of volume %s%s"
            .formatted(
                volume,
                owner.marker().equals(directory + "/" + MARKER)
                    ? " at server " + owner.server()
                    : "");
  }

  /** Empty if this process has no access to the path, or if it does not exist. */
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

  /** All servers of this machine whose directories exist, including this one. */
  private List<Owner> owners() throws IOException {
    List<Owner> owners = new ArrayList<>(List.of(self));
    for (String name : machine.list()) {
      if (name.equals(OTHER_USER)) continue;
      Optional<Owner> other = other(machine, name);
      if (other.isEmpty()) continue;
      if (isGone(other.get())) {
        machine.delete(name);
        machine.delete(name + TwinFile.COPY);
      } else owners.add(other.get());
    }
    if (!machine.has(OTHER_USER)) return owners;
    Directory others = machine.child(OTHER_USER);
    for (String name : others.list())
      other(others, name).filter(owner -> !isGone(owner)).ifPresent(owners::add);
    return owners;
  }

  private Optional<Owner> other(Directory directory, String name) throws IOException {
    boolean isOther =
        !name.equals(fileName) && !name.endsWith(UNFINISHED) && !name.endsWith(TwinFile.COPY);
    try {
      return isOther ? read(directory, name) : Optional.empty();
    } catch (NoSuchFileException e) {
      return Optional.empty(); // Another server has just removed it, because its owner is gone.
    }
  }

  /** Do not repair the damaged file here: only its owner writes it. */
  private static Optional<Owner> read(Directory directory, String name) throws IOException {
    try {
      return new MetadataFile<>(directory, name, Owner.class).load();
    } catch (DamagedMetadataException e) {
      LOG.warn("{}; its copy is used", e.getMessage());
      return new MetadataFile<>(directory, name + TwinFile.COPY, Owner.class).load();
    }
  }

  /** Whether the server's directory was deleted. Then it uses nothing any more. */
  private boolean isGone(Owner owner) {
    try {
      return devices.examine(owner.marker()).kind() == DeviceFacts.Kind.ABSENT;
    } catch (IOException e) {
      return false;
    }
  }
}

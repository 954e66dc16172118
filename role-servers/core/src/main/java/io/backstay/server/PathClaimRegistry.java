package io.backstay.server;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.metadata.MirroredFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.DeviceStack;
import io.backstay.platform.Directory;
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
 * Tracks the users of files and block devices on this host, so that each path has only one user. A
 * second use is refused before any write, even if that use refers to the file by another name or
 * comes from another group.
 *
 * <p>Each server has its own file in a directory shared by all servers on the host. A server writes
 * its intended use to that file first, and only then reads the other servers' files. If two servers
 * claim the same path at the same time, at most one succeeds, and both may be refused.
 */
public final class PathClaimRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(PathClaimRegistry.class);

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
      String group, String server, String marker, List<String> files, List<PathClaim> uses) {
    private Owner {
      files = List.copyOf(files);
      uses = List.copyOf(uses);
    }

    Owner withClaims(List<PathClaim> newUses) {
      return new Owner(group, server, marker, files, newUses);
    }
  }

  private final Directory hostDirectory;
  private final DeviceProvider devices;
  private final MirroredFile<Owner> file;
  private final String fileName;
  private final CloseableLock lock = new CloseableLock();
  private Owner self;

  /**
   * @param hostDirectory shared by all servers on this host
   * @param own the server's directory
   * @param files Backstay's other directories
   */
  public PathClaimRegistry(
      Directory hostDirectory,
      DeviceProvider devices,
      ServerConfig config,
      Directory own,
      List<String> files)
      throws IOException {
    this.hostDirectory = hostDirectory;
    this.devices = devices;
    List<String> all = new ArrayList<>(files);
    all.add(own.description());
    String marker = own.description() + "/" + MARKER;
    this.self = new Owner(config.group(), config.name(), marker, all, List.of());
    // The name is stable across restarts of this server, but differs for a copy of its directory.
    this.fileName = "%s-%s".formatted(config.name(), Cbor.hash(marker).substring(0, 16));
    this.file = new MirroredFile<>(hostDirectory, fileName, Owner.class);
    own.openForAppend(MARKER).close();
    own.sync();
  }

  private PathClaimRegistry(Directory hostDirectory, DeviceProvider devices) {
    this.hostDirectory = hostDirectory;
    this.devices = devices;
    this.self = new Owner("", "", "", List.of(), List.of());
    this.fileName = "";
    this.file = null;
  }

  /**
   * Checks that a path is unused before a command writes to it directly, without a server.
   *
   * @param hostDirectory the directory that the servers share
   * @throws BackstayException {@code in-use}, naming the user of the path
   */
  public static void requireUnused(String path, Directory hostDirectory, DeviceProvider devices)
      throws BackstayException, IOException {
    PathClaim wanted = new PathClaim(PathClaim.PathUsage.TARGET, "none", path);
    Optional<Conflict> conflict =
        new PathClaimRegistry(hostDirectory, devices).findConflict(wanted);
    if (conflict.isPresent())
      throw conflict
          .get()
          .toError(path, "write to another file, such as one that 'backstay restore' created");
  }

  /** At startup, replaces the server's previous uses with those in its durable records. */
  public void replaceAll(List<PathClaim> uses) throws IOException {
    try (var _ = lock.acquire()) {
      publish(self.withClaims(uses));
    }
  }

  /**
   * Durably marks the path as in use until {@link #release} is called. Idempotent.
   *
   * @throws BackstayException {@code in-use}, naming the user of the path; nothing was written
   */
  public void claim(PathClaim wanted) throws BackstayException, IOException {
    try (var _ = lock.acquire()) {
      PathClaim claim =
          new PathClaim(wanted.kind(), wanted.volume(), wanted.path(), identity(wanted.path()));
      Owner before = self;
      List<PathClaim> uses = new ArrayList<>(before.uses());
      uses.removeIf(claim::isSameAs);
      uses.add(claim);
      publish(before.withClaims(uses));
      try {
        requireClaimable(claim);
      } catch (BackstayException e) {
        publish(before);
        throw e;
      }
    }
  }

  /**
   * Throws if {@link #claim} would refuse this use. Changes nothing.
   *
   * @throws BackstayException {@code in-use}
   */
  public void requireClaimable(PathClaim wanted) throws BackstayException, IOException {
    Optional<Conflict> other = findConflict(wanted);
    if (other.isPresent()) throw inUseError(wanted, other.get());
  }

  boolean isClaimed(PathClaim claim) {
    try (var _ = lock.acquire()) {
      return self.uses().stream().anyMatch(claim::isSameAs);
    }
  }

  /** Releases the path. Idempotent. */
  public void release(PathClaim claim) throws IOException {
    try (var _ = lock.acquire()) {
      List<PathClaim> uses = new ArrayList<>(self.uses());
      if (uses.removeIf(claim::isSameAs)) publish(self.withClaims(uses));
    }
  }

  /** Paths of the plain volumes that this server backs up. */
  public List<String> plainVolumePaths() {
    try (var _ = lock.acquire()) {
      return self.uses().stream()
          .filter(claim -> claim.kind() == PathClaim.PathUsage.SOURCE)
          .map(PathClaim::path)
          .toList();
    }
  }

  private void publish(Owner next) throws IOException {
    file.writeDurably(next);
    self = next;
  }

  /**
   * @param user completes the sentence "the path is ..."
   * @param advice present if choosing another path cannot help
   */
  public record Conflict(String user, Optional<String> advice) {
    private BackstayException toError(String path, String usualAdvice) {
      return ErrorCode.IN_USE
          .exception("%s is %s".formatted(path, user))
          .found("it is " + user)
          .next(advice.orElse(usualAdvice));
    }
  }

  private static BackstayException inUseError(PathClaim wanted, Conflict other) {
    return other
        .toError(
            wanted.path(),
            wanted.kind() == PathClaim.PathUsage.TARGET
                ? "restore to another path, or use 'backstay export open %s' to access a point without copying it"
                    .formatted(wanted.volume())
                : "specify another file or device. To convert a volume to the other kind, first release its source with 'backstay volume retire'")
        .attempted("use %s as %s".formatted(wanted.path(), wanted.description()));
  }

  /** Finds any other user of the data at the wanted path. */
  public Optional<Conflict> findConflict(PathClaim wanted) throws IOException {
    try {
      return findUser(wanted).map(user -> new Conflict(user, Optional.empty()));
    } catch (UnsupportedFormatException e) {
      // Return a conflict, because callers would retry an IOException, and a retry cannot help.
      return Optional.of(
          new Conflict(
              describeUnknownUser(e),
              Optional.of("upgrade the other server to this release, or delete its group")));
    }
  }

  private static String describeUnknownUser(UnsupportedFormatException e) {
    return "possibly used by another server on this host, which must be upgraded or deleted first: "
        + e.error().message();
  }

  /**
   * @throws UnsupportedFormatException if a server of another release has claims on this host
   */
  private Optional<String> findUser(PathClaim wanted) throws IOException {
    DeviceStack stack = devices.deviceStack(wanted.path());
    if (stack.containers().contains(DeviceStack.POOL))
      return Optional.of("in the directory of a pool, on one of its disks");
    // A killed process cannot exit while it waits for I/O, and this I/O needs the next process.
    if (stack.isOnAttachedVolume() && !self.server().isEmpty())
      return Optional.of(
          "on an attached volume, where a restarting storage server would wait for itself");
    String identity = wanted.identity().isEmpty() ? identity(wanted.path()) : wanted.identity();
    for (Owner owner : owners()) {
      boolean own = owner.marker().equals(self.marker());
      for (PathClaim claim : owner.uses()) {
        if (own && claim.hasSameKindAndVolume(wanted)) continue;
        boolean inOrder = owner.group().equals(self.group()) && claim.canShareWith(wanted);
        if (!inOrder && overlaps(wanted, stack, identity, claim))
          return Optional.of(describe(claim, owner));
      }
      for (String directory : owner.files()) {
        Optional<DeviceStack> files = stackOf(directory);
        if (files.isEmpty()) continue;
        boolean inside = stack.isInside(files.get());
        boolean below = wanted.kind() != PathClaim.PathUsage.SOURCE && files.get().isInside(stack);
        if (inside || below)
          return Optional.of(describeLocation(owner, directory, wanted.path(), inside));
      }
    }
    return Optional.empty();
  }

  private boolean overlaps(PathClaim wanted, DeviceStack stack, String identity, PathClaim claim) {
    boolean isUniqueIdentity =
        !identity.isEmpty() && !identity.startsWith(DeviceProvider.INODE_ONLY);
    if (isUniqueIdentity && identity.equals(claim.identity())) return true;
    Optional<DeviceStack> deviceStack = stackOf(claim.path());
    if (deviceStack.isEmpty()) return false;
    // Reading a whole disk is allowed even if files on that disk are in use.
    return stack.overlaps(deviceStack.get())
        || wanted.kind() != PathClaim.PathUsage.SOURCE && deviceStack.get().isInside(stack)
        || claim.kind() != PathClaim.PathUsage.SOURCE && stack.isInside(deviceStack.get());
  }

  private String describe(PathClaim claim, Owner owner) {
    return self.group().isEmpty() || owner.group().equals(self.group())
        ? claim.description()
        : "%s in another group (%s, server %s)"
            .formatted(claim.description(), owner.group(), owner.server());
  }

  private static String describeLocation(
      Owner owner, String directory, String path, boolean inside) {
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
      return Optional.of(devices.deviceStack(path));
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
    for (String name : hostDirectory.list()) {
      if (name.equals(OTHER_USER)) continue;
      Optional<Owner> other = other(hostDirectory, name);
      if (other.isEmpty()) continue;
      if (isGone(other.get().marker())) {
        hostDirectory.delete(name);
        hostDirectory.delete(name + MirroredFile.COPY);
      } else owners.add(other.get());
    }
    if (!hostDirectory.exists(OTHER_USER)) return owners;
    Directory others = hostDirectory.child(OTHER_USER);
    for (String name : others.list())
      other(others, name).filter(owner -> !isGone(owner.marker())).ifPresent(owners::add);
    return owners;
  }

  private Optional<Owner> other(Directory directory, String name) throws IOException {
    boolean isOther =
        !name.equals(fileName) && !name.endsWith(UNFINISHED) && !name.endsWith(MirroredFile.COPY);
    try {
      return isOther ? read(directory, name) : Optional.empty();
    } catch (NoSuchFileException e) {
      return Optional
          .empty(); // Another server has just removed this file because its owner no longer exists.
    } catch (UnsupportedFormatException e) {
      // Entries outlive their servers, and a deleted group must not block this host forever.
      String text = new String(directory.read(name), StandardCharsets.UTF_8);
      JsonNode marker =
          Cbor.jsonMapper().readTree(text.substring(text.indexOf('\n') + 1)).path("marker");
      if (!marker.isTextual()) throw e;
      if (isGone(marker.textValue())) return Optional.empty();
      throw new UnsupportedFormatException(marker.textValue(), e.error().found());
    }
  }

  /** Does not repair a damaged file, because only the file's owner may write to it. */
  private static Optional<Owner> read(Directory directory, String name) throws IOException {
    try {
      return new MetadataFile<>(directory, name, Owner.class).load();
    } catch (DamagedMetadataException e) {
      LOG.warn("{}; using its copy", e.getMessage());
      return new MetadataFile<>(directory, name + MirroredFile.COPY, Owner.class).load();
    }
  }

  /** Whether the server's directory was deleted, which releases all its paths. */
  private boolean isGone(String marker) {
    try {
      return devices.examine(marker).kind() == DeviceInfo.Kind.ABSENT;
    } catch (IOException e) {
      return false;
    }
  }
}

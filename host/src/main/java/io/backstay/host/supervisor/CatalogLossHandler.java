package io.backstay.host.supervisor;

import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogService;
import io.backstay.catalog.RaftFiles;
import io.backstay.device.FileDirectory;
import io.backstay.device.PathHandle;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.CatalogNodeListEditor;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.SignedContent;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.pki.CertificateFiles;
import io.backstay.server.CatalogCopy;
import io.backstay.server.ServerProcess;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Detects missing or damaged catalog files. A catalog started without them would have no volumes
 * and would reuse epochs. Every other server has a copy of the catalog's data. One of several nodes
 * needs no copy: it starts empty, and the leader fills it.
 */
public final class CatalogLossHandler {

  private final GroupLayout layout;
  private final GroupConfigFile group;
  private final CatalogCopyFinder copies;
  private final String name;

  public CatalogLossHandler(GroupLayout layout, GroupConfigFile group) {
    this.layout = layout;
    this.group = group;
    this.copies = new CatalogCopyFinder(layout, group.group());
    this.name = group.localCatalogNode().orElseGet(group::firstHostCatalogNode).name();
  }

  /**
   * @param reason the reason the catalog must not start
   * @param isStale whether the catalog's files are older than the copies on other servers
   */
  public record Loss(ErrorInfo reason, boolean isStale) {
    /** Whether another release wrote the files, so that they must not be replaced. */
    public boolean hasUnsupportedFormat() {
      return reason.code() == ErrorCode.UNSUPPORTED;
    }
  }

  /**
   * Like {@link #checkForLostFiles}, but empty while the catalog is running and changing its files.
   */
  public Optional<Loss> detectLossIfStopped() throws IOException {
    boolean runs = new ProcessRegistry(layout, ProcessTable.ofThisHost()).find(name).isPresent();
    return runs ? Optional.empty() : checkForLostFiles();
  }

  /** Empty if nothing is lost, if the group is new, or if another host runs the catalog. */
  public Optional<Loss> checkForLostFiles() throws IOException {
    if (!group.hasLocalServer(name)) return Optional.empty();
    Optional<ErrorInfo> unsupported = new LostDirectoryCheck(layout, name).checkFormat();
    if (unsupported.isPresent()) return unsupported.map(CatalogLossHandler::loss);
    Path kept = directory();
    if (usesRaft() || isEmpty() && isReplicated())
      return new LostDirectoryCheck(layout, name).findStartupError().map(CatalogLossHandler::loss);
    try {
      boolean exists =
          Files.isDirectory(kept)
              && CatalogService.existsIn(FileDirectory.openOrCreate(kept), group.group());
      if (exists)
        return detectRollback(
            CatalogService.readCatalogVersion(FileDirectory.openOrCreate(kept), group.group()));
    } catch (UnsupportedFormatException e) {
      return Optional.of(loss(e.error()));
    } catch (IOException e) {
      return Optional.of(loss(error("the catalog files of group %s are damaged", e.getMessage())));
    }
    List<Path> files = copies.files();
    if (files.isEmpty())
      return new LostDirectoryCheck(layout, name).findStartupError().map(CatalogLossHandler::loss);
    return Optional.of(
        loss(
            error(
                "the catalog data of group %s is missing",
                "%s is empty, but copies of the catalog exist: %s"
                    .formatted(
                        kept, String.join(", ", files.stream().map(Path::toString).toList())))));
  }

  /** Whether this host's node keeps a Raft log, or waits for one. */
  public boolean usesRaft() throws IOException {
    return Files.isDirectory(directory())
        && RaftFiles.existsIn(FileDirectory.openOrCreate(directory()));
  }

  private boolean isEmpty() throws IOException {
    return !Files.isDirectory(directory())
        || FileDirectory.openOrCreate(directory()).list().isEmpty();
  }

  /** Whether the catalog has other nodes. A joined host never has the only one. */
  private boolean isReplicated() throws IOException {
    if (!group.isFirstHost()) return true;
    Optional<CatalogCopyFinder.StoredCopy> newest = copies.newest();
    return newest.isPresent() && newest.get().copy().records().membership().isCatalogReplicated();
  }

  /** Call before the node starts, so that an empty one does not begin a catalog of its own. */
  public void prepareNodeStart() throws IOException {
    if (new LostDirectoryCheck(layout, name).checkFormat().isPresent()) return;
    if (group.hasLocalServer(name)
        && isEmpty()
        && isReplicated()
        && new LostDirectoryCheck(layout, name).findStartupError().isEmpty()) createEmpty();
    // Other nodes learn who the members are from the first host. Its own node needs a copy.
    Path server = layout.serverDirectory(name);
    if (group.isFirstHost() && usesRaft() && !Files.exists(server.resolve(CatalogCopy.FILE)))
      for (CatalogCopyFinder.StoredCopy storedCopy : copies.findNewestVerified().stream().toList())
        storedCopy.copy().store(FileDirectory.openOrCreate(server));
  }

  private static Loss loss(ErrorInfo reason) {
    return new Loss(reason, false);
  }

  /** A catalog with stale files would reuse epochs. */
  private Optional<Loss> detectRollback(Optional<CatalogVersion> files) throws IOException {
    if (files.isEmpty()) return Optional.empty();
    Optional<CatalogVersion> newest =
        copies.newest().map(CatalogCopyFinder.StoredCopy::catalogVersion);
    return newest
        .filter(copy -> !files.get().includes(copy))
        .map(copy ->
            new Loss(
                error(
                    "the catalog files of group %s are older than the copies on other servers",
                    "%s in %s, but the copies are at %s".formatted(files.get(), directory(), copy)),
                true));
  }

  private ErrorInfo error(String message, String found) {
    return ErrorInfo.of(ErrorCode.CORRUPT, message.formatted(group.group()))
        .attempted("start the catalog " + name)
        .found(found)
        .next(
            "if the catalog's disk is not mounted, mount it and run: backstay up; if the"
                + " files are lost, run: backstay up --replace "
                + name);
  }

  /**
   * Replaces the lost files of the catalog with the newest copy, or lets one of several nodes start
   * empty. Any surviving files are renamed.
   *
   * @return time of the copy; later changes are missing. Empty if the catalog starts empty
   * @throws BackstayException {@code not-empty} if the files are not lost, {@code not-found} if no
   *     copy can be read
   */
  public Optional<Instant> replaceLostFiles() throws IOException, BackstayException {
    String attempted = "start %s from a copy of its data".formatted(name);
    requireSupportedFormat();
    if (detectLossIfStopped().isEmpty())
      throw ErrorCode.NOT_EMPTY
          .exception("the files of %s still exist".formatted(name))
          .attempted(attempted)
          .next("backstay up");
    if (!isReplicated()) return beginHistoryFromNewestCopy();
    if (Files.exists(directory())) quarantine(directory());
    createEmpty();
    return Optional.empty();
  }

  /** Begins a new history from the newest copy on this host. See {@link #replaceLostFiles}. */
  public Optional<Instant> beginHistoryFromNewestCopy() throws IOException, BackstayException {
    String attempted = "start %s from a copy of its data".formatted(name);
    List<Path> files = copies.files();
    Optional<CatalogCopyFinder.StoredCopy> newest = copies.findNewestVerified();
    if (newest.isEmpty() && !files.isEmpty())
      throw ErrorCode.NOT_FOUND
          .exception("no copy of the catalog is intact and correctly signed")
          .attempted(attempted)
          .found(String.join(", ", files.stream().map(Path::toString).toList()))
          .next("restore the catalog's directory from a backup of this host");
    beginHistoryFrom(newest.map(CatalogCopyFinder.StoredCopy::copy));
    return newest.map(CatalogCopyFinder.StoredCopy::confirmedAt);
  }

  /**
   * Makes the stopped node begin a new history as the only node. Its present files are renamed.
   *
   * @param copy must be signed by a node; empty to begin an empty catalog
   */
  public void beginHistoryFrom(Optional<CatalogCopy> copy) throws IOException, BackstayException {
    requireSupportedFormat();
    Optional<SignedContent> nodes = Optional.empty();
    if (copy.isPresent() && copy.get().records().nodes().isPresent()) {
      CatalogNodeListEditor lists = new CatalogNodeListEditor(layout, group);
      nodes =
          Optional.of(
              lists.sign(
                  Cbor.decodeNodeList(copy.get().records().nodes().get())
                      .forRecovery(lists.localNode())));
    }
    // Staged, so that the node never sees a list without its copy.
    String next = "catalog-next";
    try (PathHandle server = PathHandle.createDirectories(directory().getParent())) {
      server.deleteChildTree(next);
      try (PathHandle staged = server.openOrCreateSubdirectory(next)) {
        if (copy.isPresent())
          CatalogService.seedFromCopy(
              FileDirectory.openOrCreate(staged.descriptorPath()), copy.get(), nodes);
      }
      server.deleteChild(ServerProcess.ACTIVE_HOST);
      if (Files.exists(directory())) quarantine(directory());
      server.renameChild(next, directory().getFileName().toString());
      // A single node keeps no copy, and an old one might belong to a branch that is now abandoned.
      server.deleteChild(CatalogCopy.FILE);
      server.sync();
    }
  }

  private void requireSupportedFormat() throws IOException, BackstayException {
    Optional<Loss> unsupported = checkForLostFiles().filter(Loss::hasUnsupportedFormat);
    if (unsupported.isPresent()) throw new BackstayException(unsupported.get().reason());
  }

  /** The catalog's user owns the server's directory, and could put a link there. */
  private void createEmpty() throws IOException {
    try (PathHandle directory = PathHandle.createDirectories(directory())) {
      RaftFiles.createEmpty(FileDirectory.openOrCreate(directory.descriptorPath()));
    }
  }

  /** The state in the node's own files, signed with its key. Empty if there are none. */
  public Optional<CatalogCopy> exportLocalState(Instant now) throws IOException {
    if (!Files.isDirectory(directory())) return Optional.empty();
    Optional<CatalogCopy> copy =
        CatalogService.readDirectoryAsCopy(
            FileDirectory.openOrCreate(directory()), group.group(), now);
    if (copy.isEmpty()) return copy;
    Signer signer =
        new Signer(
            CertificateFiles.readKey(layout.certificatesDirectory().resolve(name + "-signing.key")),
            CertificateFiles.readCertificate(
                layout.certificatesDirectory().resolve(name + "-signing.crt")));
    Reply.CatalogRecords records = copy.get().records();
    return Optional.of(
        new CatalogCopy(
            now, records.withProof(signer.sign(Cbor.write(CatalogDigest.of(records))))));
  }

  /**
   * Used when a group is rebuilt from copies, possibly for a rehearsal while the original is still
   * running. Even if the catalog's own files were restored too, they are treated as a copy, so that
   * the group gets a new history.
   */
  public void forkHistory(Instant now) throws IOException, BackstayException {
    if (new ProcessRegistry(layout, ProcessTable.ofThisHost()).find(name).isPresent()) return;
    Optional<CatalogCopy> copy = exportLocalState(now);
    if (copy.isPresent()) beginHistoryFrom(copy);
    // An empty node would try to join the original.
    else if (isReplicated()) beginHistoryFromNewestCopy();
  }

  private Path directory() {
    return layout.catalogDirectory(name);
  }

  private static void quarantine(Path directory) throws IOException {
    for (int i = 0; ; i++) {
      Path quarantined =
          directory.resolveSibling("%s-lost-%d".formatted(directory.getFileName(), i));
      if (Files.exists(quarantined)) continue;
      Files.move(directory, quarantined, StandardCopyOption.ATOMIC_MOVE);
      return;
    }
  }
}

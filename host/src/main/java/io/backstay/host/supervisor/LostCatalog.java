package io.backstay.host.supervisor;

import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogService;
import io.backstay.catalog.RaftFiles;
import io.backstay.device.FileDirectory;
import io.backstay.device.PathHandle;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.NodeLists;
import io.backstay.host.group.ServerDirectory;
import io.backstay.model.CatalogMark;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.pki.CertificateFiles;
import io.backstay.server.CatalogCopy;
import io.backstay.server.ServerProcess;
import io.backstay.wire.CatalogProof;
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
 * and would reuse epochs (rules K1, K2). Every other server has a copy of the catalog's data. One
 * of several nodes needs no copy: it starts empty, and the leader fills it (rule C11).
 */
public final class LostCatalog {

  private final Layout layout;
  private final GroupFile group;
  private final CatalogCopies copies;
  private final String name;

  public LostCatalog(Layout layout, GroupFile group) {
    this.layout = layout;
    this.group = group;
    this.copies = new CatalogCopies(layout, group.group());
    this.name = group.ownNode().orElseGet(group::catalog).name();
  }

  /**
   * @param why the reason the catalog must not start
   * @param isOld whether the catalog's files are older than the copies on other servers
   */
  public record Lost(Refusal why, boolean isOld) {
    /** Whether another release wrote the files, so that they must not be replaced. */
    public boolean hasUnsupportedFormat() {
      return why.code() == RefusalCode.UNSUPPORTED;
    }
  }

  /** Like {@link #lookAtFiles}, but empty while the catalog is running and changing its files. */
  public Optional<Lost> look() throws IOException {
    boolean runs = new Processes(layout, ProcessTable.ofThisMachine()).find(name).isPresent();
    return runs ? Optional.empty() : lookAtFiles();
  }

  /** Empty if nothing is lost, if the group is new, or if another host runs the catalog. */
  public Optional<Lost> lookAtFiles() throws IOException {
    if (!group.has(name)) return Optional.empty();
    Optional<Refusal> unsupported = new ServerDirectory(layout, name).checkFormat();
    if (unsupported.isPresent()) return unsupported.map(LostCatalog::lost);
    Path kept = kept();
    if (usesRaft() || isEmpty() && isReplicated())
      return new ServerDirectory(layout, name).look().map(LostCatalog::lost);
    try {
      boolean isThere =
          Files.isDirectory(kept) && CatalogService.isIn(FileDirectory.at(kept), group.group());
      if (isThere) return older(CatalogService.markIn(FileDirectory.at(kept), group.group()));
    } catch (UnsupportedFormatException e) {
      return Optional.of(lost(e.refusal()));
    } catch (IOException e) {
      return Optional.of(
          lost(refusal("the catalog files of group %s are damaged", e.getMessage())));
    }
    List<Path> files = copies.files();
    if (files.isEmpty()) return new ServerDirectory(layout, name).look().map(LostCatalog::lost);
    return Optional.of(
        lost(
            refusal(
                "the catalog data of group %s is missing",
                "%s is empty, but copies of the catalog exist: %s"
                    .formatted(
                        kept, String.join(", ", files.stream().map(Path::toString).toList())))));
  }

  /** Whether this host's node keeps a Raft log, or waits for one. */
  public boolean usesRaft() throws IOException {
    return Files.isDirectory(kept()) && RaftFiles.isIn(FileDirectory.at(kept()));
  }

  private boolean isEmpty() throws IOException {
    return !Files.isDirectory(kept()) || FileDirectory.at(kept()).list().isEmpty();
  }

  /** Whether the catalog has other nodes. A joined host never has the only one. */
  private boolean isReplicated() throws IOException {
    if (!group.isOfFirstHost()) return true;
    Optional<CatalogCopies.Found> newest = copies.newest();
    return newest.isPresent() && newest.get().copy().records().membership().isReplicated();
  }

  /** Call before the node starts, so that an empty one does not begin a catalog of its own. */
  public void prepare() throws IOException {
    if (new ServerDirectory(layout, name).checkFormat().isPresent()) return;
    if (group.has(name)
        && isEmpty()
        && isReplicated()
        && new ServerDirectory(layout, name).look().isEmpty()) createEmpty();
    // Other nodes learn who the members are from the first host. Its own node needs a copy.
    Path server = layout.serverDirectory(name);
    if (group.isOfFirstHost() && usesRaft() && !Files.exists(server.resolve(CatalogCopy.FILE)))
      for (CatalogCopies.Found found : copies.newestProven().stream().toList())
        found.copy().store(FileDirectory.at(server));
  }

  private static Lost lost(Refusal why) {
    return new Lost(why, false);
  }

  /** A catalog with stale files would reuse epochs (rule J5). */
  private Optional<Lost> older(Optional<CatalogMark> files) throws IOException {
    if (files.isEmpty()) return Optional.empty();
    Optional<CatalogMark> newest = copies.newest().map(CatalogCopies.Found::mark);
    return newest
        .filter(copy -> !files.get().continues(copy))
        .map(copy ->
            new Lost(
                refusal(
                    "the catalog files of group %s are older than the copies on other servers",
                    "%s in %s, but the copies are at %s".formatted(files.get(), kept(), copy)),
                true));
  }

  private Refusal refusal(String message, String found) {
    return Refusal.of(RefusalCode.CORRUPT, message.formatted(group.group()))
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
   * @throws RefusedException {@code not-empty} if the files are not lost, {@code not-found} if no
   *     copy can be read
   */
  public Optional<Instant> replace() throws IOException, RefusedException {
    String attempted = "start %s from a copy of its data".formatted(name);
    requireSupportedFormat();
    if (look().isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_EMPTY, "the files of %s still exist".formatted(name))
              .attempted(attempted)
              .next("backstay up"));
    if (!isReplicated()) return beginFromNewest();
    if (Files.exists(kept())) setAside(kept());
    createEmpty();
    return Optional.empty();
  }

  /** Begins a new history from the newest copy on this host. See {@link #replace}. */
  public Optional<Instant> beginFromNewest() throws IOException, RefusedException {
    String attempted = "start %s from a copy of its data".formatted(name);
    List<Path> files = copies.files();
    Optional<CatalogCopies.Found> newest = copies.newestProven();
    if (newest.isEmpty() && !files.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "no copy of the catalog is intact and correctly signed")
              .attempted(attempted)
              .found(String.join(", ", files.stream().map(Path::toString).toList()))
              .next("restore the catalog's directory from a backup of this host"));
    beginWith(newest.map(CatalogCopies.Found::copy));
    return newest.map(CatalogCopies.Found::confirmed);
  }

  /**
   * Makes the stopped node begin a new history as the only node. Its present files are renamed.
   *
   * @param copy must be signed by a node; empty to begin an empty catalog
   */
  public void beginWith(Optional<CatalogCopy> copy) throws IOException, RefusedException {
    requireSupportedFormat();
    Optional<Signed> nodes = Optional.empty();
    if (copy.isPresent() && copy.get().records().nodes().isPresent()) {
      NodeLists lists = new NodeLists(layout, group);
      nodes =
          Optional.of(
              lists.sign(
                  Cbor.nodes(copy.get().records().nodes().get()).recovered(lists.ownNode())));
    }
    // Staged, so that the node never sees a list without its copy.
    String next = "catalog-next";
    try (PathHandle server = PathHandle.createDirectories(kept().getParent())) {
      server.deleteTree(next);
      try (PathHandle staged = server.createChild(next)) {
        if (copy.isPresent())
          CatalogService.beginWith(FileDirectory.at(staged.path()), copy.get(), nodes);
      }
      server.delete(ServerProcess.ACTIVE_HOST);
      if (Files.exists(kept())) setAside(kept());
      server.rename(next, kept().getFileName().toString());
      // A single node keeps no copy, and an old one might belong to a branch that is now abandoned.
      server.delete(CatalogCopy.FILE);
      server.sync();
    }
  }

  private void requireSupportedFormat() throws IOException, RefusedException {
    Optional<Lost> unsupported = lookAtFiles().filter(Lost::hasUnsupportedFormat);
    if (unsupported.isPresent()) throw new RefusedException(unsupported.get().why());
  }

  /** The catalog's user owns the server's directory, and could put a link there. */
  private void createEmpty() throws IOException {
    try (PathHandle directory = PathHandle.createDirectories(kept())) {
      RaftFiles.createEmpty(FileDirectory.at(directory.path()));
    }
  }

  /** The state in the node's own files, signed with its key. Empty if there are none. */
  public Optional<CatalogCopy> ownCopy(Instant now) throws IOException {
    if (!Files.isDirectory(kept())) return Optional.empty();
    Optional<CatalogCopy> copy =
        CatalogService.copyOf(FileDirectory.at(kept()), group.group(), now);
    if (copy.isEmpty()) return copy;
    Signer signer =
        new Signer(
            CertificateFiles.readKey(layout.certificates().resolve(name + "-signing.key")),
            CertificateFiles.readCertificate(layout.certificates().resolve(name + "-signing.crt")));
    Reply.CatalogRecords records = copy.get().records();
    return Optional.of(
        new CatalogCopy(now, records.provenBy(signer.sign(Cbor.write(CatalogProof.of(records))))));
  }

  /**
   * Used when a group is rebuilt from copies, possibly for a rehearsal while the original is still
   * running. Even if the catalog's own files were restored too, they are treated as a copy, so that
   * the group gets a new history (rule J1).
   */
  public void beginAgain(Instant now) throws IOException, RefusedException {
    if (new Processes(layout, ProcessTable.ofThisMachine()).find(name).isPresent()) return;
    Optional<CatalogCopy> copy = ownCopy(now);
    if (copy.isPresent()) beginWith(copy);
    // An empty node would try to join the original.
    else if (isReplicated()) beginFromNewest();
  }

  private Path kept() {
    return layout.catalog(name);
  }

  private static void setAside(Path directory) throws IOException {
    for (int i = 0; ; i++) {
      Path aside = directory.resolveSibling("%s-lost-%d".formatted(directory.getFileName(), i));
      if (Files.exists(aside)) continue;
      Files.move(directory, aside, StandardCopyOption.ATOMIC_MOVE);
      return;
    }
  }
}

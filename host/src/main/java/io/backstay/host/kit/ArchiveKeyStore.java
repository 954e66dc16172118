package io.backstay.host.kit;

import io.backstay.device.FileDirectory;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.pki.ArchiveKey;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/**
 * The keys of encrypted archives: {@code keys/NAME.secret} in the group's directory, because an
 * archive's own directory is often its data disk. The first host creates and keeps all keys, which
 * puts them into every recovery kit. Another host has only those of its own archives.
 */
public final class ArchiveKeyStore {
  static final String DIRECTORY = "keys";
  static final String SUFFIX = ".secret";

  private final Path group;

  public ArchiveKeyStore(Path group) {
    this.group = group;
  }

  /** The key file of an archive; empty if there is none. */
  public Optional<Path> find(String archive) {
    return Optional.of(group.resolve(DIRECTORY).resolve(archive + SUFFIX)).filter(Files::exists);
  }

  /**
   * Refuses a request for encryption that would have no effect. Repeating a command is allowed.
   *
   * @param existing the archives of a host that gets no new archive
   */
  public void requireAnyEncrypted(List<String> existing) throws BackstayException {
    if (existing.stream().anyMatch(archive -> find(archive).isPresent())) return;
    throw ErrorCode.WRONG_STATE
        .exception("only a new archive can be encrypted")
        .found(
            existing.isEmpty()
                ? "the host gets no archive"
                : "created without encryption: " + String.join(", ", existing))
        .next(
            "add an archive (--archives N with --encrypt), then move the volumes to it: backstay server drain ARCHIVE --to NEW");
  }

  /** Gives a new archive a key, unless an interrupted attempt has done so. */
  public void create(String archive, RandomGenerator random) throws IOException {
    if (find(archive).isEmpty()) write(archive, ArchiveKey.generate(random).encode());
  }

  /**
   * The content of the key files that these servers have, for {@link #importKeys} on their host.
   */
  public Map<String, String> exportKeys(Collection<String> servers)
      throws IOException, BackstayException {
    Map<String, String> keys = new TreeMap<>();
    for (String server : servers) {
      Optional<Path> file = find(server);
      if (file.isPresent())
        keys.put(server, new String(read(file.get()).encode(), StandardCharsets.US_ASCII));
    }
    return keys;
  }

  /** Never replaces an intact key. */
  public void importKeys(Map<String, String> keys) throws IOException {
    for (var key : keys.entrySet())
      if (find(key.getKey()).filter(KitSourceFile::isIntact).isEmpty())
        write(key.getKey(), key.getValue().getBytes(StandardCharsets.US_ASCII));
  }

  private void write(String archive, byte[] content) throws IOException {
    FileDirectory.openOrCreate(group.resolve(DIRECTORY)).writeAtomically(archive + SUFFIX, content);
  }

  /**
   * @throws BackstayException {@code not-found} if the file is missing or damaged
   */
  public static Optional<ArchiveKey> readIfNamed(Optional<Path> file)
      throws IOException, BackstayException {
    return file.isEmpty() ? Optional.empty() : Optional.of(read(file.get()));
  }

  private static ArchiveKey read(Path file) throws IOException, BackstayException {
    Optional<ArchiveKey> key =
        Files.exists(file) ? ArchiveKey.decode(Files.readAllBytes(file)) : Optional.empty();
    return key.orElseThrow(() ->
        ErrorCode.NOT_FOUND
            .exception("the archive's encryption key is missing or damaged")
            .attempted("read " + file)
            .next(
                "on the first host, run 'backstay kit restore'; another host gets its key when it is invited and joins again"));
  }
}

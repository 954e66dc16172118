package io.backstay.archive.encryption;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.pki.ArchiveKey;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.server.ServerContext;
import java.io.IOException;
import java.util.Optional;

/**
 * Opens an archive's directories with its key, or without one if it is not encrypted.
 *
 * <p>The empty file {@code encrypted-v1-KEYID} records which key a directory needs. It is durable
 * before the first encrypted file is written. Without this check, a wrong key would make all files
 * look damaged, and the archive would quarantine them.
 */
public final class ArchiveEncryption {
  private static final String MARKER = "encrypted-";
  private static final String VOLUMES = "volumes";

  private final Optional<ArchiveKey> key;

  public ArchiveEncryption(Optional<ArchiveKey> key) {
    this.key = key;
  }

  /**
   * The context for an archive's service. Marks new directories, unless any directory is refused.
   */
  public ServerContext open(ServerContext context) throws BackstayException, IOException {
    requireMatchingKey(context.directory());
    requireMatchingKey(context.dataDirectory());
    if (key.isEmpty()) return context;
    Directory data = openForWriting(context.dataDirectory(), context.env());
    return context.withDirectories(
        context.usesDiskPool() ? openForWriting(context.directory(), context.env()) : data, data);
  }

  private Directory openForWriting(Directory root, Env env) throws IOException {
    String marker = marker().orElseThrow();
    if (!root.exists(marker)) root.openForAppend(marker).close();
    root.sync();
    new PageJournal(root, env).prune();
    return new EncryptedDirectory(root, key.orElseThrow(), env);
  }

  /** Changes nothing. */
  public Directory openForReading(Directory root, Env env) throws BackstayException, IOException {
    requireMatchingKey(root);
    return key.isEmpty() ? root : new EncryptedDirectory(root, key.get(), env);
  }

  /** Accepts any key for a directory that has not been used yet. Changes nothing. */
  public void requireMatchingKey(Directory root) throws BackstayException, IOException {
    Optional<String> found =
        root.list().stream().filter(name -> name.startsWith(MARKER)).findFirst();
    if (found.equals(marker()) || (found.isEmpty() && !root.exists(VOLUMES))) return;
    String attempted = "open the archive in " + root.description();
    if (found.isEmpty())
      throw ErrorCode.WRONG_STATE
          .exception("a key was given, but the archive was created without encryption")
          .attempted(attempted)
          .found("volumes, but no file " + marker().orElseThrow())
          .next(
              "check that the right disk is mounted; to encrypt existing volumes, move them to a new archive");
    if (key.isEmpty())
      throw ErrorCode.WRONG_STATE
          .exception("the archive is encrypted, but no key was given")
          .attempted(attempted)
          .found("the file " + found.get())
          .next(
              "name the key as 'encryptionKeyFile' in the archive's configuration, or with --key for 'tool convert'; the recovery kit has a copy");
    throw ErrorCode.WRONG_STATE
        .exception("the archive is encrypted with another key")
        .attempted(attempted)
        .found("the file %s, expected %s".formatted(found.get(), marker().orElseThrow()))
        .next(
            "check that the right disk is mounted, or move the wrong key away and run: backstay kit restore");
  }

  private Optional<String> marker() {
    return key.map(found -> MARKER + "v1-" + found.id());
  }
}

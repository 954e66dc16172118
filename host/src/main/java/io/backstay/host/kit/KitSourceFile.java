package io.backstay.host.kit;

import io.backstay.authority.Pem;
import io.backstay.device.AtomicFiles;
import io.backstay.pki.ArchiveKey;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A small file in a group's directory. */
public final class KitSourceFile {
  private KitSourceFile() {}

  /** The only directory in a kit that the server user can write to. */
  static final String SHARED = "certs";

  /**
   * Does not follow links in the shared directory. Otherwise the server user could replace a key
   * with a link to one of root's secrets, and read that secret after a restore.
   */
  static byte[] read(Path file) throws IOException {
    return file.toAbsolutePath().getParent().endsWith(SHARED)
        ? AtomicFiles.readUntrusted(file)
        : Files.readAllBytes(file);
  }

  /** Whether the file exists and its content is valid for its file type. */
  public static boolean isIntact(Path file) {
    String name = file.toString();
    try {
      byte[] content = read(file);
      if (name.endsWith(".json")) return Cbor.jsonMapper().readTree(content).isObject();
      if (name.endsWith(ArchiveKeyStore.SUFFIX)) return ArchiveKey.decode(content).isPresent();
      if (name.endsWith(".crt")) Pem.parseCertificate(content, name);
      if (name.endsWith(".key")) Pem.parsePrivateKey(content, name);
      return content.length > 0;
    } catch (IOException e) {
      return false;
    }
  }
}

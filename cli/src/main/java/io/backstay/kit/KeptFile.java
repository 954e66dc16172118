package io.backstay.kit;

import io.backstay.authority.Pem;
import io.backstay.device.SmallFile;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A small file of a group's directory. */
public final class KeptFile {
  private KeptFile() {}

  /** The only directory of a kit in which the user of the servers can write (rule N11). */
  static final String SHARED = "certs";

  /** A link of that user could lead to a secret of root, which he would get back as his key. */
  static byte[] read(Path file) throws IOException {
    return file.toAbsolutePath().getParent().endsWith(SHARED)
        ? SmallFile.read(file)
        : Files.readAllBytes(file);
  }

  /** Whether the file exists and has valid content for its name. */
  public static boolean isWhole(Path file) {
    String name = file.toString();
    try {
      byte[] content = read(file);
      if (name.endsWith(".json")) return Cbor.json().readTree(content).isObject();
      if (name.endsWith(".crt")) Pem.certificate(content, name);
      if (name.endsWith(".key")) Pem.privateKey(content, name);
      return content.length > 0;
    } catch (IOException e) {
      return false;
    }
  }
}

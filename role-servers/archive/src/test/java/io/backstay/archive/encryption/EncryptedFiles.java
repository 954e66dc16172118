package io.backstay.archive.encryption;

import io.backstay.pki.ArchiveKey;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import java.util.Random;

/** For tests that read or damage encrypted files. */
public final class EncryptedFiles {
  public static final ArchiveKey KEY = ArchiveKey.generate(new Random(1));

  private EncryptedFiles() {}

  public static Directory wrap(Directory root) {
    return new EncryptedDirectory(root, KEY, Env.system());
  }

  /** The position of the ciphertext for a byte of plain text. */
  public static long storedPosition(long position) {
    return position / PageCipher.PAGE_BYTES * PageCipher.SLOT_BYTES
        + 32
        + position % PageCipher.PAGE_BYTES;
  }
}

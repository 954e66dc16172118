package io.backstay.pki;

import org.bouncycastle.crypto.generators.Argon2BytesGenerator;
import org.bouncycastle.crypto.params.Argon2Parameters;

/**
 * Derives a key from a passphrase, using Argon2id with the parameters that RFC 9106 recommends for
 * 64 MiB of memory. Each guess needs that much memory, so GPUs give an attacker little advantage.
 */
public final class PassphraseKdf {
  private static final int PASSES = 3;
  private static final int LANES = 4;
  private static final int MEMORY_KIB = 64 << 10;

  private PassphraseKdf() {}

  public static byte[] derive(char[] passphrase, byte[] salt, int bytes) {
    Argon2BytesGenerator generator = new Argon2BytesGenerator();
    generator.init(
        new Argon2Parameters.Builder(Argon2Parameters.ARGON2_id)
            .withVersion(Argon2Parameters.ARGON2_VERSION_13)
            .withIterations(PASSES)
            .withParallelism(LANES)
            .withMemoryAsKB(MEMORY_KIB)
            .withSalt(salt)
            .build());
    byte[] key = new byte[bytes];
    generator.generateBytes(passphrase, key);
    return key;
  }
}

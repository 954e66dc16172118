package io.backstay.bucket;

import com.google.crypto.tink.AccessesPartialKey;
import com.google.crypto.tink.InsecureSecretKeyAccess;
import com.google.crypto.tink.StreamingAead;
import com.google.crypto.tink.streamingaead.AesGcmHkdfStreamingKey;
import com.google.crypto.tink.streamingaead.AesGcmHkdfStreamingParameters;
import com.google.crypto.tink.subtle.AesGcmHkdfStreaming;
import com.google.crypto.tink.util.SecretBytes;
import io.backstay.model.Bytes;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.HexFormat;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * The secret of one bucket. Its first half encrypts objects with Tink's streaming AES256-GCM-HKDF
 * in segments of 64 KiB. The object's name is the associated data, so one object cannot be passed
 * off as another. The second half turns names into pseudonyms with HMAC-SHA256.
 */
public final class BucketEncryptionKey {
  private static final int HALF_BYTES = 32;
  private static final int SEGMENT_BYTES = 64 << 10;
  private static final int HEADER_BYTES = 40;
  private static final int TAG_BYTES = 16;
  private static final int PSEUDONYM_BYTES = 8;
  private static final String HMAC = "HmacSHA256";

  private final StreamingAead cipher;
  private final SecretKeySpec pseudonymKey;

  /**
   * @param secret from {@link #generate}
   */
  @AccessesPartialKey
  public BucketEncryptionKey(Bytes secret) {
    byte[] both = secret.toArray();
    this.pseudonymKey = new SecretKeySpec(both, HALF_BYTES, HALF_BYTES, HMAC);
    try {
      var parameters =
          AesGcmHkdfStreamingParameters.builder()
              .setKeySizeBytes(HALF_BYTES)
              .setDerivedAesGcmKeySizeBytes(HALF_BYTES)
              .setHkdfHashType(AesGcmHkdfStreamingParameters.HashType.SHA256)
              .setCiphertextSegmentSizeBytes(SEGMENT_BYTES)
              .build();
      var half =
          SecretBytes.copyFrom(Arrays.copyOf(both, HALF_BYTES), InsecureSecretKeyAccess.get());
      this.cipher = AesGcmHkdfStreaming.create(AesGcmHkdfStreamingKey.create(parameters, half));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every JDK has AES-GCM", e);
    }
  }

  /** A new random secret. */
  public static Bytes generate() {
    return Bytes.of(
        SecretBytes.randomBytes(2 * HALF_BYTES).toByteArray(InsecureSecretKeyAccess.get()));
  }

  /** Identifies the key without revealing it. */
  public String id() {
    return pseudonymizeName("");
  }

  /** 16 hexadecimal digits that stand for a name. Only a holder of the key can compute them. */
  public String pseudonymizeName(String name) {
    try {
      Mac mac = Mac.getInstance(HMAC);
      mac.init(pseudonymKey);
      return HexFormat.of()
          .formatHex(mac.doFinal(name.getBytes(StandardCharsets.UTF_8)), 0, PSEUDONYM_BYTES);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every JDK has " + HMAC, e);
    }
  }

  /** An upper bound for the encrypted size of this many bytes. */
  static int maxEncryptedBytes(int plainBytes) {
    return HEADER_BYTES + plainBytes + (plainBytes / (SEGMENT_BYTES - TAG_BYTES) + 2) * TAG_BYTES;
  }

  /** Appends the ciphertext to the buffer. It is complete once the channel is closed. */
  WritableByteChannel encryptingChannel(String name, ByteBuffer into) throws IOException {
    try {
      return cipher.newEncryptingChannel(
          BufferAdapters.writableChannel(into), name.getBytes(StandardCharsets.UTF_8));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("cannot encrypt " + name, e);
    }
  }

  /** Reads the plain text of an object that is completely in memory. */
  PlaintextReader decryptingReader(ObjectRef object, ByteBuffer content) throws IOException {
    String name = object.name();
    try {
      return new PlaintextReader(
          object,
          cipher.newDecryptingChannel(
              BufferAdapters.readableChannel(content), name.getBytes(StandardCharsets.UTF_8)));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("cannot decrypt " + name, e);
    }
  }

  /** The plain text of one object. Every byte is authenticated before it is returned. */
  static final class PlaintextReader {
    private final ObjectRef object;
    private final ReadableByteChannel channel;

    PlaintextReader(ObjectRef object, ReadableByteChannel channel) {
      this.object = object;
      this.channel = channel;
    }

    ObjectRef object() {
      return object;
    }

    /** Fills the buffer. Returns false if the object ends first. */
    boolean read(ByteBuffer into) throws BucketException {
      try {
        for (int empty = 0; into.hasRemaining(); ) {
          int count = channel.read(into);
          if (count < 0) return false;
          // Tink returns 0 while it waits for input, but all input is already in memory.
          empty = count == 0 ? empty + 1 : 0;
          if (empty > 2) throw new EOFException();
        }
        return true;
      } catch (IOException e) {
        throw BucketException.damaged(object, "fails authentication: it was changed or replaced");
      }
    }
  }
}

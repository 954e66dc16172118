package io.backstay.worker;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import io.backstay.platform.Env;
import io.grpc.Status;
import io.temporal.api.common.v1.Payload;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import javax.crypto.Cipher;
import javax.crypto.Mac;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/**
 * Encrypts individual payloads for a Temporal cluster. An encrypted payload consists of a 12-byte
 * nonce and the AES-256-GCM ciphertext of the whole payload, as in Temporal's own examples.
 */
public final class PayloadCipher {
  private static final String ENCODING = "encoding";
  private static final ByteString ENCRYPTED = ByteString.copyFromUtf8("binary/encrypted");
  private static final String KEY_ID = "encryption-key-id";
  private static final int NONCE_BYTES = 12;
  private static final int ID_BYTES = 4;
  private static final String MAC = "HmacSHA256";

  private final byte[] secret;
  private final String keyId;

  /**
   * @param secret 32 bytes in base64
   */
  public PayloadCipher(String secret) {
    this.secret = Base64.getDecoder().decode(secret);
    this.keyId = HexFormat.of().formatHex(mac(this.secret, "id"), 0, ID_BYTES);
  }

  /**
   * The secret for {@link #PayloadCipher}. It is deterministic, so a group can repeat a move to a
   * cluster or return to an earlier namespace.
   *
   * @param authority private key of the group's certificate authority; the result does not reveal
   *     this key
   */
  public static String deriveSecret(byte[] authority) {
    return Base64.getEncoder().encodeToString(mac(authority, "payloads at Temporal"));
  }

  private static byte[] mac(byte[] key, String purpose) {
    try {
      Mac mac = Mac.getInstance(MAC);
      mac.init(new SecretKeySpec(key, MAC));
      return mac.doFinal(purpose.getBytes(US_ASCII));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Identifies the key without revealing it. */
  String keyId() {
    return keyId;
  }

  Payload encrypt(Payload payload) {
    byte[] nonce = new byte[NONCE_BYTES];
    Env.system().random().nextBytes(nonce);
    try {
      byte[] data = cipher(Cipher.ENCRYPT_MODE, nonce).doFinal(payload.toByteArray());
      return Payload.newBuilder()
          .putMetadata(ENCODING, ENCRYPTED)
          .putMetadata(KEY_ID, ByteString.copyFromUtf8(keyId))
          .setData(ByteString.copyFrom(nonce).concat(ByteString.copyFrom(data)))
          .build();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Returns unencrypted payloads unchanged, because users may start runs directly in Temporal.
   *
   * @throws io.grpc.StatusRuntimeException if the payload was encrypted with a different key, or
   *     modified
   */
  Payload decrypt(Payload payload) {
    if (!payload.getMetadataOrDefault(ENCODING, ByteString.EMPTY).equals(ENCRYPTED)) return payload;
    byte[] data = payload.getData().toByteArray();
    try {
      Cipher cipher = cipher(Cipher.DECRYPT_MODE, Arrays.copyOf(data, NONCE_BYTES));
      return Payload.parseFrom(cipher.doFinal(data, NONCE_BYTES, data.length - NONCE_BYTES));
    } catch (GeneralSecurityException | IllegalArgumentException | IOException e) {
      throw Status.FAILED_PRECONDITION
          .withDescription(
              "a value stored in Temporal is damaged or was encrypted with key %s; this group's key is %s"
                  .formatted(
                      payload.getMetadataOrDefault(KEY_ID, ByteString.EMPTY).toStringUtf8(), keyId))
          .withCause(e)
          .asRuntimeException();
    }
  }

  private Cipher cipher(int mode, byte[] nonce) throws GeneralSecurityException {
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
    cipher.init(mode, new SecretKeySpec(secret, "AES"), new GCMParameterSpec(128, nonce));
    return cipher;
  }
}

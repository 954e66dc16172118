package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import java.util.Optional;

/**
 * The state of an encrypted archive.
 *
 * @param keyId identifies the key without revealing it
 * @param kit whether the data disks have a recovery kit with the key
 * @param diskWithKey a data directory that is on the same disk as the key file
 * @param uncheckedDisk a data directory whose disk could not be compared with the key file's
 */
public record EncryptionInfo(
    String keyId,
    String keyFile,
    KitState kit,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> diskWithKey,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> uncheckedDisk) {
  /** An archive accepts backups only in the state {@code STORED}. */
  public enum KitState {
    /** The archive's kit has no passphrase, lacks the key or is damaged. */
    UNUSABLE,
    /** The kit has not reached the data disks yet. */
    PENDING,
    STORED
  }

  /** Why the archive accepts no backups; empty if it accepts them. */
  public Optional<ErrorInfo> refusal(String archive) {
    String message =
        archive + " accepts no backups until its disks have a recovery kit with its encryption key";
    return switch (kit) {
      case STORED -> Optional.empty();
      case PENDING ->
          Optional.of(
              ErrorInfo.of(ErrorCode.STARTING, message)
                  .found("the kit has not reached the disks yet")
                  .next(
                      "keep the first host running; it sends the kit to its own archives within seconds, and to other hosts every hour"));
      case UNUSABLE ->
          Optional.of(
              ErrorInfo.of(ErrorCode.WRONG_STATE, message)
                  .found("the archive's kit has no passphrase, lacks the key or is damaged")
                  .next("on the first host, run: backstay kit write FILE"));
    };
  }
}

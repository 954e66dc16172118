package io.backstay.platform;

import java.util.Objects;

/**
 * Detects whether a plain volume's source was modified during a backup. For a file, the stamp
 * contains the inode, size and change times; for a block device, the number of written sectors and
 * the boot id.
 *
 * @param evidence only compared for equality; empty means that there is no evidence
 */
public record ChangeStamp(String evidence) {
  public static final ChangeStamp UNKNOWN = new ChangeStamp("");

  public ChangeStamp {
    Objects.requireNonNull(evidence, "evidence");
  }

  public boolean isKnown() {
    return !evidence.isEmpty();
  }
}

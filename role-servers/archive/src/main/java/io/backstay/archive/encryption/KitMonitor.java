package io.backstay.archive.encryption;

import io.backstay.pki.KitTrailer;
import io.backstay.platform.Directory;
import io.backstay.server.ServerProcess;
import io.backstay.wire.EncryptionInfo.KitState;
import java.io.IOException;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether an encrypted archive's key could be recovered from its data disks. Thread-safe.
 */
public final class KitMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(KitMonitor.class);

  private final Directory server;
  private final String keyId;
  private final BooleanSupplier isOnDataDisks;

  /** Stays true, because a kit is never replaced by one with fewer keys. */
  private volatile boolean isStored;

  /**
   * @param server the directory that receives the group's newest kit
   * @param isOnDataDisks whether a pool's disks have a kit with the key; true if there is no pool
   */
  public KitMonitor(Directory server, String keyId, BooleanSupplier isOnDataDisks) {
    this.server = server;
    this.keyId = keyId;
    this.isOnDataDisks = isOnDataDisks;
  }

  public KitState state() {
    if (isStored) return KitState.STORED;
    try {
      if (!KitTrailer.keyIds(server.read(ServerProcess.KIT_FILE)).contains(keyId))
        return KitState.UNUSABLE;
    } catch (IOException e) {
      LOG.debug("the recovery kit could not be read: {}", e.toString());
      return KitState.PENDING;
    }
    if (!isOnDataDisks.getAsBoolean()) return KitState.PENDING;
    isStored = true;
    return KitState.STORED;
  }
}

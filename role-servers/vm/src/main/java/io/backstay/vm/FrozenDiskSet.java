package io.backstay.vm;

import io.backstay.nbd.NbdConnector;
import io.backstay.platform.FrozenDisk.ChangedExtents;
import io.backstay.platform.FrozenDisk.Consistency;
import java.io.IOException;
import java.util.Optional;

/** Disks of a virtual machine as they were at one moment. Another program serves them over NBD. */
interface FrozenDiskSet {
  /** The server that exports the disk under its target name. */
  NbdConnector nbdEndpoint(String target);

  /**
   * @throws IOException if the disks no longer reflect that moment
   */
  void requireValid() throws IOException;

  Consistency consistency();

  /**
   * The ranges of the disk that may have changed since an earlier backup moment; empty if they are
   * not known for certain.
   *
   * @param id id of the earlier moment
   */
  Optional<ChangedExtents> changesSince(String id, String target);

  /** Called when this state of the disk has become a point. */
  void onCommitted(String target);

  /** Called when this state of the disk will not become a point. */
  void onAbandoned(String target);

  /** Releases the frozen disks, leaving nothing behind. The VM is not affected. */
  void release();
}

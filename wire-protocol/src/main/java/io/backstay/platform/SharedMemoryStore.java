package io.backstay.platform;

import java.io.IOException;
import java.util.Optional;

/**
 * The shared memory segments on this host, by name. Names follow the rules of {@link Directory}.
 * The namespace is host-wide, so each name includes a unique part.
 */
public interface SharedMemoryStore {
  /** Identifies the current boot of the host. If it has changed, all shared memory was lost. */
  String bootId() throws IOException;

  /**
   * Creates a shared memory segment and allocates all of it, so that writes never fail. Replaces
   * any existing segment with this name.
   *
   * @throws NoSpaceException if the host does not have enough memory
   */
  SharedMemory createSegment(String name, int sizeBytes) throws IOException;

  /** Opens an existing segment, if any. Throws an IOException if it belongs to another user. */
  Optional<SharedMemory> openSegment(String name) throws IOException;

  /** Deletes a shared memory segment. Does nothing if there is none. */
  void deleteSegment(String name) throws IOException;
}

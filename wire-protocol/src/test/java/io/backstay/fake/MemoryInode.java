package io.backstay.fake;

import java.util.random.RandomGenerator;

/** A file or folder that can have a name. */
sealed interface MemoryInode permits MemoryFile, MemoryFolder {
  /** Stays the same after a rename, and is never reused. */
  long inode();

  /** Decides which non-durable changes survive. Whatever remains is durable afterwards. */
  void losePower(RandomGenerator random);
}

package io.backstay.fake;

import java.util.random.RandomGenerator;

/** A file or folder that can have a name. */
sealed interface MemoryInode permits MemoryFile, MemoryFolder {
  /** Stays the same after a rename, and is never reused. */
  long inode();

  /** A copy with the same inode, in which everything is durable. */
  MemoryInode durableCopy();

  /** Decides which non-durable changes survive. Whatever remains is durable afterwards. */
  void losePower(RandomGenerator random);

  /** A copy that has lost its power. This node does not change. */
  MemoryInode copyAfterPowerLoss(RandomGenerator random);

  /** The space that its bytes need. */
  long usedBytes();
}

package io.backstay.wire;

import io.backstay.model.SignedContent;

/**
 * Storage server to archive: read the points of a virtual machine that is being restored. The data
 * travels over the group's own TLS connections, so archives need no NBD port.
 */
public sealed interface VmRestoreReadCommand extends Command.ForVmRestoreRead {
  /** The most bytes that one command reads. */
  int PART_BYTES = 512 << 10;

  /** A signed {@link io.backstay.model.VmBackupReadPermission}. */
  SignedContent access();

  String volume();

  /** Answered by {@link Reply.Points}. */
  record ListRemotePoints(SignedContent access, Command.ListPoints list)
      implements VmRestoreReadCommand {
    @Override
    public String volume() {
      return list.volume();
    }
  }

  /** Answered by {@link Reply.RemoteBytes}. */
  record ReadRemoteBytes(
      SignedContent access, String volume, long gid, long offset, int lengthBytes)
      implements VmRestoreReadCommand {
    public ReadRemoteBytes {
      if (offset < 0 || lengthBytes < 1 || lengthBytes > PART_BYTES)
        throw new IllegalArgumentException(
            "cannot read %d bytes at offset %d".formatted(lengthBytes, offset));
    }
  }

  /** Answered by the {@link Reply.RemoteExtent} that begins at the offset. */
  record FindRemoteExtent(SignedContent access, String volume, long gid, long offset)
      implements VmRestoreReadCommand {
    public FindRemoteExtent {
      if (offset < 0) throw new IllegalArgumentException("the offset is negative: " + offset);
    }
  }
}

package io.backstay.wire;

import io.backstay.model.Signed;

/**
 * Storage server to archive: read the points of a virtual machine that is being restored (rule
 * V13). The data travels over the group's own TLS connections, so archives need no NBD port.
 */
public sealed interface BorrowCommand extends Command.ForBorrowers {
  /** The most bytes that one command reads. */
  int PART_BYTES = 512 << 10;

  /** A signed {@link io.backstay.model.MachineAccess}. */
  Signed access();

  String volume();

  /** Answered by {@link Reply.Points}. */
  record ListBorrowed(Signed access, Command.ListPoints list) implements BorrowCommand {
    @Override
    public String volume() {
      return list.volume();
    }
  }

  /** Answered by {@link Reply.BorrowedBytes}. */
  record ReadBorrowed(Signed access, String volume, long gid, long offset, int lengthBytes)
      implements BorrowCommand {
    public ReadBorrowed {
      if (offset < 0 || lengthBytes < 1 || lengthBytes > PART_BYTES)
        throw new IllegalArgumentException(
            "cannot read %d bytes at offset %d".formatted(lengthBytes, offset));
    }
  }

  /** Answered by the {@link Reply.BorrowedExtent} that begins at the offset. */
  record MapBorrowed(Signed access, String volume, long gid, long offset) implements BorrowCommand {
    public MapBorrowed {
      if (offset < 0) throw new IllegalArgumentException("the offset is negative: " + offset);
    }
  }
}

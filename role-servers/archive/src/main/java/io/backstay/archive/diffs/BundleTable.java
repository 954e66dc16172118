package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.model.Bytes;
import io.backstay.wire.Payload;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * The contents of a bundle. A bundle is written once, from start to end. Integers are
 * little-endian.
 *
 * <pre>
 *   frame   the table, without positions
 *   frames  one for each 64 KiB of each wdiff
 *   frame   the table
 *   4       the position of that last frame
 *
 *   frame:  4 length n, then n bytes of zstd with content size and checksum
 *   table:  8 magic "BKSTBNDL", 4 version 1, 4 number of members, the members,
 *           then 4 for the position of each wdiff frame, and 4 for the end of the last
 *   member: 8 first gid, 8 last gid, 4 size of the wdiff, then its name, the name of its
 *           sidecar and one copy of the sidecar, each after a length of 4 bytes
 * </pre>
 *
 * <p>The two tables are far apart, so that neither a truncation nor one bad area destroys both.
 */
public final class BundleTable {
  static final int BYTES_MAX = 1 << 20;

  /** The position of a frame that cannot be found because the file is corrupt. */
  static final int CORRUPT = -1;

  /** The position of a frame that cannot be found because of a read error. */
  static final int UNREADABLE = -2;

  private static final long MAGIC = 0x4c444e42_54534b42L;
  private static final int VERSION = 1;
  private static final int HEADER_BYTES = 16;

  /** More than a member needs besides its sidecar, both in the file and on the heap. */
  private static final int MEMBER_BYTES = 300;

  private final List<Member> members;
  private final int[] firstFrames;
  private final int[] positions;

  /** A wdiff and its sidecar. */
  public record Member(
      long fromGid,
      long toGid,
      int wdiffBytes,
      String wdiffName,
      String sidecarName,
      Bytes sidecar) {
    int frameCount() {
      return Payload.blockCount(wdiffBytes);
    }

    /** The content of the original sidecar file. */
    public byte[] sidecarFile() {
      return ByteBuffer.allocate(2 * sidecar.size())
          .put(sidecar.view())
          .put(sidecar.view())
          .array();
    }

    Member withMergeableToggled() {
      Diff diff = Diff.parseFileName(wdiffName).orElseThrow();
      return new Member(
          fromGid,
          toGid,
          wdiffBytes,
          diff.withMergeable(!diff.mergeable()).fileName(),
          sidecarName,
          sidecar);
    }
  }

  BundleTable(List<Member> members, int[] positions) {
    this.members = List.copyOf(members);
    this.positions = positions;
    this.firstFrames = new int[members.size() + 1];
    for (int i = 0; i < members.size(); i++)
      firstFrames[i + 1] = firstFrames[i] + members.get(i).frameCount();
  }

  public List<Member> members() {
    return members;
  }

  int frameCount() {
    return firstFrames[members.size()];
  }

  boolean hasPositions() {
    return positions.length == frameCount() + 1;
  }

  /** The position of each of a member's frames, and the end of the last. */
  int[] positionsOf(int member) {
    return Arrays.copyOfRange(positions, firstFrames[member], firstFrames[member + 1] + 1);
  }

  /**
   * Whether the positions of a member include {@link #CORRUPT} or {@link #UNREADABLE}. A frame can
   * only be found from the one before it, so it is enough to check the last position.
   */
  static boolean hasMissingFrames(int[] positions) {
    int last = positions[positions.length - 1];
    return last == CORRUPT || last == UNREADABLE;
  }

  int memoryBytes() {
    return HEADER_BYTES
        + members.stream().mapToInt(member -> MEMBER_BYTES + member.sidecar.size()).sum();
  }

  byte[] encode() {
    ByteBuffer out = ByteBuffer.allocate(memoryBytes()).order(ByteOrder.LITTLE_ENDIAN);
    out.putLong(MAGIC).putInt(VERSION).putInt(members.size());
    for (Member member : members) {
      out.putLong(member.fromGid).putLong(member.toGid).putInt(member.wdiffBytes);
      for (String name : List.of(member.wdiffName, member.sidecarName))
        out.putInt(name.length()).put(name.getBytes(StandardCharsets.US_ASCII));
      out.putInt(member.sidecar.size()).put(member.sidecar.view());
    }
    for (int position : positions) out.putInt(position);
    return Arrays.copyOf(out.array(), out.position());
  }

  /** Empty unless the bytes are a table of this version. */
  static Optional<BundleTable> decode(byte[] bytes) {
    ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    try {
      if (in.getLong() != MAGIC || in.getInt() != VERSION) return Optional.empty();
      List<Member> members = new ArrayList<>();
      for (int left = in.getInt(); left > 0; left--)
        members.add(
            new Member(
                in.getLong(),
                in.getLong(),
                in.getInt(),
                readName(in),
                readName(in),
                Bytes.of(readField(in))));
      int[] positions = new int[in.remaining() / Integer.BYTES];
      in.asIntBuffer().get(positions);
      return Optional.of(new BundleTable(members, positions));
    } catch (BufferUnderflowException e) {
      return Optional.empty();
    }
  }

  private static String readName(ByteBuffer in) {
    return new String(readField(in), StandardCharsets.US_ASCII);
  }

  private static byte[] readField(ByteBuffer in) {
    int length = in.getInt();
    if (length < 0 || length > in.remaining()) throw new BufferUnderflowException();
    byte[] field = new byte[length];
    in.get(field);
    return field;
  }
}

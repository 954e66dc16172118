package io.backstay.dqlite;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The members of a cluster, as stored in the log and in snapshots.
 *
 * <pre>
 * u8  1, the format
 * u64 number of members
 *     for each one: u64 id | address, ends with a zero | u8 role
 *     zeroes up to a multiple of 8
 * </pre>
 */
public record ClusterConfiguration(List<ClusterMember> members) {
  private static final int FORMAT = 1;
  private static final int MEMBERS_MAX = 10_000;

  public ClusterConfiguration {
    members = List.copyOf(members);
    Set<Object> seen = new HashSet<>();
    for (ClusterMember member : members) {
      if (!seen.add(member.id()))
        throw new IllegalArgumentException("two nodes have the ID " + member.idText());
      if (!seen.add(member.address()))
        throw new IllegalArgumentException("two nodes have the address " + member.address());
    }
  }

  public List<ClusterMember> voters() {
    return members.stream().filter(member -> member.role() == NodeRole.VOTER).toList();
  }

  byte[] encode() {
    int size = 9;
    for (ClusterMember member : members) size += 10 + bytes(member.address()).length;
    byte[] encoded = new byte[(size + 7) & -8];
    ByteBuffer out = ByteBuffer.wrap(encoded).order(ByteOrder.LITTLE_ENDIAN);
    out.put((byte) FORMAT).putLong(members.size());
    for (ClusterMember member : members) {
      out.putLong(member.id()).put(bytes(member.address())).put((byte) 0);
      out.put((byte) member.role().logCode());
    }
    return encoded;
  }

  private static byte[] bytes(String address) {
    return address.getBytes(StandardCharsets.UTF_8);
  }

  /**
   * @throws DamagedFileException if it is not a configuration
   */
  static ClusterConfiguration read(byte[] encoded) throws DamagedFileException {
    ByteBuffer in = ByteBuffer.wrap(encoded).order(ByteOrder.LITTLE_ENDIAN);
    try {
      int format = in.get();
      if (format != FORMAT)
        throw new DamagedFileException("unknown configuration format " + format);
      long count = in.getLong();
      if (count < 0 || count > MEMBERS_MAX)
        throw new DamagedFileException("a configuration of %d nodes".formatted(count));
      List<ClusterMember> members = new ArrayList<>();
      for (int i = 0; i < count; i++) members.add(member(in));
      return new ClusterConfiguration(members);
    } catch (BufferUnderflowException | IndexOutOfBoundsException | IllegalArgumentException e) {
      throw new DamagedFileException("unreadable configuration: " + e.getMessage());
    }
  }

  private static ClusterMember member(ByteBuffer in) throws DamagedFileException {
    long id = in.getLong();
    int begin = in.position();
    int end = begin;
    while (in.get(end) != 0) end++;
    byte[] address = new byte[end - begin];
    in.get(address).position(end + 1);
    int role = in.get();
    return new ClusterMember(
        id,
        new String(address, StandardCharsets.UTF_8),
        NodeRole.fromLogCode(role)
            .orElseThrow(() -> new DamagedFileException("a node has an unknown role: " + role)));
  }
}

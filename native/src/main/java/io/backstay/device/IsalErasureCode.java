package io.backstay.device;

import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;
import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.model.ErrorCode;
import io.backstay.platform.ErasureCode;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The erasure code of Intel's ISA-L. Only an archive with a pool loads the library. */
public final class IsalErasureCode implements ErasureCode {
  private static final String LIBRARY = "libisal.so.2";

  /** ISA-L expands each coefficient to a table of this size. */
  private static final int TABLE_BYTES = 32;

  /** At 20+4, the tables of one pattern take 2.5 KiB. */
  private static final int PATTERNS_MAX = 256;

  private final int data;

  /** One row for each shard, with the coefficients that compute it from the data shards. */
  private final byte[] matrix;

  private final Map<ErasurePattern, byte[]> tables = new ConcurrentHashMap<>();

  /** The sources as a set of bits, and the targets in their order, with five bits each. */
  private record ErasurePattern(int sourceBits, long targets) {
    static ErasurePattern of(int[] sources, int[] targets) {
      int sourceBits = 0;
      for (int source : sources) sourceBits |= 1 << source;
      long packed = 1;
      for (int target : targets) packed = packed << 5 | target;
      return new ErasurePattern(sourceBits, packed);
    }
  }

  @SuppressWarnings("MemberName") // JNA looks up each C function by method name
  private static final class LibIsal {
    static {
      Native.register(LibIsal.class, NativeLibrary.getInstance(LIBRARY));
    }

    static native void gf_gen_cauchy1_matrix(byte[] matrix, int rows, int columns);

    static native int gf_invert_matrix(byte[] destroyed, byte[] inverse, int size);

    static native byte gf_mul(byte a, byte b);

    static native void ec_init_tables(int columns, int rows, byte[] matrix, byte[] tables);

    static native void ec_encode_data(
        int length, int columns, int rows, byte[] tables, long[] sources, long[] targets);
  }

  private IsalErasureCode(ErasureScheme scheme) {
    this.data = scheme.data();
    this.matrix = new byte[scheme.shardCount() * data];
    LibIsal.gf_gen_cauchy1_matrix(matrix, scheme.shardCount(), data);
  }

  /**
   * Loads the library.
   *
   * @throws BackstayException if it is not installed
   */
  public static IsalErasureCode load(ErasureScheme scheme) throws BackstayException {
    try {
      return new IsalErasureCode(scheme);
    } catch (UnsatisfiedLinkError | NoClassDefFoundError e) {
      throw ErrorCode.OTHER
          .exception("a pool of disks needs the library ISA-L")
          .attempted("load " + LIBRARY)
          .found("it is not installed")
          .next("install the library; on Debian and Ubuntu: apt install libisal2");
    }
  }

  @Override
  public void computeShards(
      ByteBuffer[] shards, int[] sources, int[] targets, int offset, int length) {
    if (sources.length != data)
      throw new IllegalArgumentException(
          "%d sources are needed, not %s".formatted(data, Arrays.toString(sources)));
    if (targets.length == 0 || length == 0) return;
    LibIsal.ec_encode_data(
        length,
        data,
        targets.length,
        tablesFor(sources, targets),
        addresses(shards, sources, offset, length),
        addresses(shards, targets, offset, length));
    Reference.reachabilityFence(shards);
  }

  private static long[] addresses(ByteBuffer[] shards, int[] positions, int offset, int length) {
    long[] addresses = new long[positions.length];
    for (int i = 0; i < positions.length; i++) {
      ByteBuffer shard = shards[positions[i]];
      if (!shard.isDirect()) throw new IllegalArgumentException("a shard must be a direct buffer");
      // The slice checks the bounds, which the library cannot do.
      addresses[i] =
          MemorySegment.ofBuffer(shard.duplicate().clear()).asSlice(offset, length).address();
    }
    return addresses;
  }

  private byte[] tablesFor(int[] sources, int[] targets) {
    if (tables.size() > PATTERNS_MAX) tables.clear();
    return tables.computeIfAbsent(
        ErasurePattern.of(sources, targets), _ -> newTables(sources, targets));
  }

  /** The inverse of the sources' rows gives the data, and a target's row turns that into it. */
  private byte[] newTables(int[] sources, int[] targets) {
    byte[] rows = new byte[data * data];
    for (int i = 0; i < data; i++)
      System.arraycopy(matrix, sources[i] * data, rows, i * data, data);
    byte[] inverse = new byte[data * data];
    if (LibIsal.gf_invert_matrix(rows, inverse, data) != 0)
      throw new IllegalArgumentException("the sources repeat: " + Arrays.toString(sources));
    byte[] coefficients = new byte[targets.length * data];
    for (int row = 0; row < targets.length; row++)
      for (int column = 0; column < data; column++)
        for (int i = 0; i < data; i++)
          coefficients[row * data + column] ^=
              LibIsal.gf_mul(matrix[targets[row] * data + i], inverse[i * data + column]);
    byte[] expanded = new byte[coefficients.length * TABLE_BYTES];
    LibIsal.ec_init_tables(data, targets.length, coefficients, expanded);
    return expanded;
  }
}

package io.backstay.fake;

import io.backstay.model.ErasureScheme;
import io.backstay.platform.ErasureCode;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** The erasure code in plain Java. It shares no code with ISA-L, so each checks the other. */
public final class JavaErasureCode implements ErasureCode {
  /** x^8 + x^4 + x^3 + x^2 + 1, as in ISA-L. */
  private static final int POLYNOMIAL = 0x11d;

  private static final byte[][] PRODUCTS = new byte[256][256];
  private static final int[] INVERSES = new int[256];

  static {
    for (int a = 1; a < 256; a++)
      for (int b = 1; b < 256; b++) {
        int doubled = (PRODUCTS[a][b >> 1] & 0xff) << 1;
        int product = (doubled > 0xff ? doubled ^ POLYNOMIAL : doubled) ^ (b % 2 == 1 ? a : 0);
        PRODUCTS[a][b] = (byte) product;
        if (product == 1) INVERSES[a] = b;
      }
  }

  private final int data;

  public JavaErasureCode(ErasureScheme scheme) {
    this.data = scheme.data();
  }

  @Override
  public void computeShards(
      ByteBuffer[] shards, int[] sources, int[] targets, int offset, int length) {
    if (sources.length != data || offset % 64 != 0 || length % 64 != 0)
      throw new IllegalArgumentException(
          "sources %s, offset %d, length %d".formatted(Arrays.toString(sources), offset, length));
    for (int i = 1; i < data; i++)
      if (sources[i - 1] >= sources[i])
        throw new IllegalArgumentException("not ascending: " + Arrays.toString(sources));
    if (targets.length == 0) return;
    byte[][] inputs = new byte[data][length];
    for (int i = 0; i < data; i++) whole(shards[sources[i]]).get(offset, inputs[i]);
    byte[][] inverse = inverse(sources);
    for (int target : targets) {
      byte[] coefficients = combine(row(target), inverse);
      whole(shards[target]).put(offset, combine(coefficients, inputs));
    }
  }

  private static ByteBuffer whole(ByteBuffer shard) {
    if (!shard.isDirect()) throw new IllegalArgumentException("a shard must be a direct buffer");
    return shard.duplicate().clear();
  }

  /** The coefficients that compute a shard from the data shards. */
  private byte[] row(int position) {
    byte[] row = new byte[data];
    if (position < data) row[position] = 1;
    else for (int i = 0; i < data; i++) row[i] = (byte) INVERSES[position ^ i];
    return row;
  }

  /** Inverts the rows of the sources by Gauss-Jordan elimination. */
  private byte[][] inverse(int[] sources) {
    byte[][] rows = new byte[data][];
    for (int i = 0; i < data; i++) {
      rows[i] = Arrays.copyOf(row(sources[i]), 2 * data);
      rows[i][data + i] = 1;
    }
    for (int column = 0; column < data; column++) {
      int found = column;
      while (rows[found][column] == 0) found++;
      byte[] pivot = new byte[2 * data];
      addMultiple(pivot, (byte) INVERSES[rows[found][column] & 0xff], rows[found]);
      rows[found] = rows[column];
      for (byte[] row : rows) addMultiple(row, row[column], pivot);
      rows[column] = pivot;
    }
    for (int i = 0; i < data; i++) rows[i] = Arrays.copyOfRange(rows[i], data, 2 * data);
    return rows;
  }

  private static byte[] combine(byte[] coefficients, byte[][] rows) {
    byte[] sum = new byte[rows[0].length];
    for (int i = 0; i < rows.length; i++) addMultiple(sum, coefficients[i], rows[i]);
    return sum;
  }

  private static void addMultiple(byte[] sum, byte factor, byte[] row) {
    if (factor == 0) return;
    byte[] products = PRODUCTS[factor & 0xff];
    for (int i = 0; i < row.length; i++) sum[i] ^= products[row[i] & 0xff];
  }
}

package io.backstay.model;

/**
 * The erasure code of a pool, written as {@code 4+2}: each file is stored as this many data and
 * parity shards, on different disks. Any {@code parity} shards may be lost.
 *
 * @param data 1 to 20
 * @param parity 0 to 4
 */
public record ErasureScheme(int data, int parity) {
  public static final ErasureScheme DEFAULT = new ErasureScheme(4, 2);

  private static final int DATA_MAX = 20;
  private static final int PARITY_MAX = 4;

  public ErasureScheme {
    if (data < 1 || data > DATA_MAX || parity < 0 || parity > PARITY_MAX)
      throw new IllegalArgumentException(
          "%d+%d is not a valid erasure code: use 1 to %d data shards and 0 to %d parity shards"
              .formatted(data, parity, DATA_MAX, PARITY_MAX));
  }

  /**
   * Parses a text such as {@code 4+2}.
   *
   * @throws IllegalArgumentException if the text is not a valid erasure code
   */
  public static ErasureScheme parse(String text) {
    if (!text.matches("\\d{1,3}\\+\\d{1,3}"))
      throw new IllegalArgumentException(
          "'%s' is not a valid erasure code: give data and parity shards, such as 4+2"
              .formatted(text));
    int plus = text.indexOf('+');
    return new ErasureScheme(
        Integer.parseInt(text.substring(0, plus)), Integer.parseInt(text.substring(plus + 1)));
  }

  /** The number of shards of each file, and so the minimum number of disks. */
  public int shardCount() {
    return data + parity;
  }

  @Override
  public String toString() {
    return data + "+" + parity;
  }
}

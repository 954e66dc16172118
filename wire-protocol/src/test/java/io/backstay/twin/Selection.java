package io.backstay.twin;

/**
 * Which tests and samples run, as set by the system property {@code backstay.tests} (decision
 * 0028). The fixed set and the shares do not overlap, and together they are {@link All}.
 */
sealed interface Selection {
  /** {@code deployment/test.sh} has the same number. */
  int SHARES = 12;

  /** No property, as in an IDE: the tests that were asked for, with the fixed set's samples. */
  record Named() implements Selection {}

  /** "fixed" */
  record Fixed() implements Selection {}

  /** A number from 1 to {@link #SHARES}. */
  record Share(int number) implements Selection {
    public Share {
      if (number < 1 || number > SHARES)
        throw new IllegalArgumentException("no share %d: there are %d".formatted(number, SHARES));
    }

    boolean has(int position) {
      return Math.floorMod(position, SHARES) == number - 1;
    }
  }

  /** "all" */
  record All() implements Selection {}

  static Selection current() {
    if (isLong()) return new All();
    String word = System.getProperty("backstay.tests", "named");
    return switch (word) {
      case "named" -> new Named();
      case "fixed" -> new Fixed();
      case "all" -> new All();
      default -> new Share(Integer.parseInt(word));
    };
  }

  /** Whether campaigns run at their full length, which takes hours. */
  static boolean isLong() {
    return Boolean.getBoolean("backstay.long");
  }
}

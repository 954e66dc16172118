package io.backstay.host.kit;

import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Rejects easily guessed passphrases: short ones, and long ones with little variety. An attacker
 * with a copy of a kit can keep guessing for years.
 */
public final class PassphraseValidator {
  private static final int CHARACTERS_MIN = 12;

  /** Minimum number of characters that neither continue a sequence nor repeat earlier text. */
  private static final int UNPREDICTABLE_MIN = 8;

  /** Strings found in most leaked passwords; each counts as one character. */
  private static final List<String> COMMON =
      List.of(
          "password",
          "passwort",
          "backstay",
          "recovery",
          "qwertzuiop",
          "qwertyuiop",
          "qwertz",
          "qwerty",
          "asdfgh",
          "yxcvbn",
          "zxcvbn",
          "letmein",
          "welcome",
          "iloveyou",
          "changeme",
          "admin",
          "administrator",
          "dragon",
          "monkey",
          "football",
          "secret");

  private PassphraseValidator() {}

  /** Why the passphrase is too weak; empty if it is strong enough. */
  public static Optional<String> findWeakness(char[] passphrase) {
    if (passphrase.length < CHARACTERS_MIN)
      return Optional.of("the passphrase is shorter than %d characters".formatted(CHARACTERS_MIN));
    String text = new String(passphrase).toLowerCase(Locale.ROOT);
    // Undo common substitutions, as in p4$$w0rd.
    String plain =
        text.replace('0', 'o')
            .replace('4', 'a')
            .replace('@', 'a')
            .replace('3', 'e')
            .replace('1', 'i')
            .replace('!', 'i')
            .replace('$', 's')
            .replace('5', 's');
    for (String common : COMMON) {
      for (int at = plain.indexOf(common); at >= 0; at = plain.indexOf(common)) {
        plain = plain.substring(0, at) + "\0" + plain.substring(at + common.length());
        text = text.substring(0, at) + "\0" + text.substring(at + common.length());
      }
    }
    if (countUnpredictable(text) >= UNPREDICTABLE_MIN) return Optional.empty();
    return Optional.of(
        "the passphrase is too easy to guess: it is a common word, a sequence or a repeated"
            + " pattern");
  }

  private static int countUnpredictable(String text) {
    int unpredictable = 0;
    for (int i = 0; i < text.length(); i++) {
      boolean continues = i > 0 && Math.abs(text.charAt(i) - text.charAt(i - 1)) <= 1;
      boolean repeats = i > 0 && text.substring(0, i).contains(text.substring(i - 1, i + 1));
      if (!continues && !repeats) unpredictable++;
    }
    return unpredictable;
  }
}

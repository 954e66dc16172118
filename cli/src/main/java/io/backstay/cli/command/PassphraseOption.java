package io.backstay.cli.command;

import io.backstay.host.kit.Passphrase;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.Console;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;
import picocli.CommandLine.Option;

/** Where a command gets the passphrase of the recovery kit. */
public final class PassphraseOption {
  @Option(
      names = "--passphrase-file",
      paramLabel = "FILE",
      description =
          "File whose first line is the recovery kit's passphrase. Default: prompt for it.")
  private Path file;

  /**
   * @param attempted what the passphrase is needed for
   */
  public char[] read(Shell shell, String attempted) throws IOException, RefusedException {
    if (file != null) return Files.readAllLines(file).stream().findFirst().orElse("").toCharArray();
    return prompt(shell, "Recovery kit passphrase: ", attempted);
  }

  /** Reads a passphrase that the user is choosing now, and refuses a weak one. */
  public char[] readNew(Shell shell, String attempted) throws IOException, RefusedException {
    char[] chosen = read(shell, attempted);
    Optional<String> weakness = Passphrase.weakness(chosen);
    if (weakness.isPresent())
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, weakness.get())
              .attempted(attempted)
              .next("choose four or more unrelated words"));
    return chosen;
  }

  /** Like {@link #readNew}, but a typed passphrase must be repeated. */
  public char[] readNewTwice(Shell shell, String attempted) throws IOException, RefusedException {
    char[] chosen = readNew(shell, attempted);
    if (file != null || Arrays.equals(chosen, prompt(shell, "Repeat the passphrase: ", attempted)))
      return chosen;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "the two passphrases differ").attempted(attempted));
  }

  private static char[] prompt(Shell shell, String question, String attempted)
      throws RefusedException {
    Console console = shell.answers() ? System.console() : null;
    char[] typed = console == null ? null : console.readPassword(question);
    if (typed != null) return typed;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "no passphrase was provided")
            .attempted(attempted)
            .next("add --passphrase-file FILE"));
  }
}

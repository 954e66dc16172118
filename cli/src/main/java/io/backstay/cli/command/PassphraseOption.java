package io.backstay.cli.command;

import io.backstay.host.group.KitCopyStore;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.PassphraseValidator;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.Console;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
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

  /** The option as if it had been given this file. */
  public static PassphraseOption ofFile(Path file) {
    PassphraseOption option = new PassphraseOption();
    option.file = file;
    return option;
  }

  /**
   * @param attempted what the passphrase is needed for
   */
  public char[] read(CliContext cliContext, String attempted)
      throws IOException, BackstayException {
    if (file != null) return Files.readAllLines(file).stream().findFirst().orElse("").toCharArray();
    return prompt(cliContext, "Recovery kit passphrase: ", attempted);
  }

  /** Reads a passphrase that the user is choosing now, and refuses a weak one. */
  private char[] readNew(CliContext cliContext, String attempted)
      throws IOException, BackstayException {
    char[] chosen = read(cliContext, attempted);
    Optional<String> weakness = PassphraseValidator.findWeakness(chosen);
    if (weakness.isPresent())
      throw ErrorCode.BAD_INPUT
          .exception(weakness.get())
          .attempted(attempted)
          .next("choose four or more unrelated words");
    return chosen;
  }

  /** Reads a new passphrase, and refuses a weak one. A typed one must be repeated. */
  public char[] readNewTwice(CliContext cliContext, String attempted)
      throws IOException, BackstayException {
    char[] chosen = readNew(cliContext, attempted);
    if (file != null
        || Arrays.equals(chosen, prompt(cliContext, "Repeat the passphrase: ", attempted)))
      return chosen;
    throw ErrorCode.BAD_INPUT.exception("the two passphrases differ").attempted(attempted);
  }

  /**
   * The key for the group's recovery kits. If a passphrase is set, the user must know it, so that a
   * typo cannot replace it. Otherwise, the user chooses one.
   */
  public KitKey unlockOrCreateKitKey(CliContext cliContext, String attempted)
      throws IOException, BackstayException {
    Optional<KitKey> stored = KitKey.read(cliContext.layout().directory());
    List<byte[]> kits =
        stored.isPresent() ? List.of() : KitCopyStore.readProtectedKits(cliContext.layout());
    if (stored.filter(KitKey::hasPassphrase).isEmpty() && kits.isEmpty())
      return KitKey.of(readNewTwice(cliContext, attempted), cliContext.env().random());
    char[] typed = read(cliContext, attempted);
    if (stored.isPresent() && stored.get().matchesPassphrase(typed)) return stored.get();
    // Without the stored key, only the kits show whether the passphrase is right.
    for (byte[] kit : kits) {
      KitKey key = RecoveryKit.deriveKey(kit, typed);
      if (RecoveryKit.canDecrypt(key, kit)) return key;
    }
    throw ErrorCode.NOT_AUTHORISED
        .exception("this is not the passphrase of the group's recovery kit")
        .attempted(attempted)
        .next("try again, or set a new passphrase: backstay kit passphrase");
  }

  private static char[] prompt(CliContext cliContext, String question, String attempted)
      throws BackstayException {
    Console console = cliContext.isInteractive() ? System.console() : null;
    char[] typed = console == null ? null : console.readPassword(question);
    if (typed != null) return typed;
    throw ErrorCode.BAD_INPUT
        .exception("no passphrase was provided")
        .attempted(attempted)
        .next("add --passphrase-file FILE");
  }
}

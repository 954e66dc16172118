package io.backstay.cli.command;

import io.backstay.cli.terminal.TerminalEscaper;
import io.backstay.client.server.NbdOutageImpact;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Asks a person to confirm a command that destroys data. */
public final class ConfirmationPrompt {
  private final CliContext cliContext;

  public ConfirmationPrompt(CliContext cliContext) {
    this.cliContext = cliContext;
  }

  /**
   * Asks the user to type the volume's name.
   *
   * @param what the data to be destroyed, such as "all points of vol0"
   * @throws BackstayException if a different name is typed, or there is no terminal
   */
  public void confirmDestruction(String volume, String what) throws BackstayException, IOException {
    ErrorInfo error =
        ErrorInfo.of(ErrorCode.GRANT_REQUIRED, "not confirmed: this would destroy " + what)
            .attempted("destroy " + what);
    confirmDestruction(volume, "This will destroy %s.".formatted(what), error);
  }

  /**
   * Prints the warning, and asks the user to type the volume's name.
   *
   * @param error thrown if there is no terminal
   */
  public void confirmDestruction(String volume, String warning, ErrorInfo error)
      throws BackstayException, IOException {
    if (!cliContext.isInteractive()) {
      throw new BackstayException(
          error
              .found("no terminal available for the confirmation prompt")
              .next("add --yes to confirm"));
    }
    requireTypedName(cliContext, "%s Type '%s' to continue: ".formatted(warning, volume), volume);
  }

  /**
   * Asks the user to type a name at the terminal.
   *
   * @throws BackstayException {@code cancelled} if a different name is typed
   */
  public static void requireTypedName(CliContext cliContext, String question, String name)
      throws BackstayException, IOException {
    cliContext.err().print(TerminalEscaper.escapeText(question));
    cliContext.err().flush();
    BufferedReader reader =
        new BufferedReader(new InputStreamReader(cliContext.in(), StandardCharsets.UTF_8));
    String typed = reader.readLine();
    if (typed != null && typed.strip().equals(name)) return;
    throw ErrorCode.CANCELLED
        .exception("nothing was changed")
        .attempted("ask for '%s'".formatted(name))
        .found(typed == null ? "no answer" : "you typed '%s'".formatted(typed))
        .next("repeat the command");
  }

  private static final String YES = "yes";

  /**
   * Asks for confirmation before disconnecting clients; does nothing if no disk is in use.
   *
   * @param attempted the command that would disconnect them, such as "stop vol0"
   * @throws BackstayException {@code in-use} if there is no terminal; {@code cancelled} if the
   *     answer is not "yes"
   */
  public void confirmClientDisconnect(NbdOutageImpact used, String attempted)
      throws BackstayException, IOException {
    List<String> lines = used.lines();
    if (lines.isEmpty()) return;
    if (!cliContext.isInteractive())
      throw ErrorCode.IN_USE
          .exception("clients would lose access to their disks")
          .attempted(attempted)
          .found(String.join(System.lineSeparator(), lines))
          .next("disconnect the clients, or add --yes to proceed anyway");
    lines.forEach(cliContext.output()::printMessage);
    requireTypedName(
        cliContext, "These clients will lose access to their disks. Type 'yes' to continue: ", YES);
  }

  /**
   * @param changes one line for each change of retention or of a lock
   */
  public void confirmRetention(String changes) throws BackstayException, IOException {
    if (!cliContext.isInteractive())
      throw ErrorCode.GRANT_REQUIRED
          .exception("retention and locks need confirmation; no setting was changed")
          .found(changes)
          .next("add --yes to confirm");
    cliContext.output().printMessage(changes);
    requireTypedName(
        cliContext,
        "Retention removes old restore points, and a lock cannot be lifted. Type 'yes' to continue: ",
        YES);
  }
}

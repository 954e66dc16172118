package io.backstay.cli.command;

import io.backstay.cli.terminal.Printable;
import io.backstay.client.server.UsedDisks;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Asks a person to confirm a command that destroys data. */
public final class Confirmation {
  private final Shell shell;

  public Confirmation(Shell shell) {
    this.shell = shell;
  }

  /**
   * Asks the user to type the volume's name.
   *
   * @param what the data to be destroyed, such as "all points of vol0"
   * @throws RefusedException if a different name is typed, or there is no terminal
   */
  public void ask(String volume, String what) throws RefusedException, IOException {
    Refusal refusal =
        Refusal.of(RefusalCode.GRANT_REQUIRED, "not confirmed: this would destroy " + what)
            .attempted("destroy " + what);
    ask(volume, "This will destroy %s.".formatted(what), refusal);
  }

  /**
   * Prints the warning, and asks the user to type the volume's name.
   *
   * @param refusal thrown if there is no terminal
   */
  public void ask(String volume, String warning, Refusal refusal)
      throws RefusedException, IOException {
    if (!shell.answers()) {
      throw new RefusedException(
          refusal
              .found("no terminal available for the confirmation prompt")
              .next("add --yes to confirm"));
    }
    type(shell, "%s Type '%s' to continue: ".formatted(warning, volume), volume);
  }

  /**
   * Asks the user to type a name at the terminal.
   *
   * @throws RefusedException {@code cancelled} if a different name is typed
   */
  public static void type(Shell shell, String question, String name)
      throws RefusedException, IOException {
    shell.err().print(Printable.text(question));
    shell.err().flush();
    BufferedReader reader =
        new BufferedReader(new InputStreamReader(shell.in(), StandardCharsets.UTF_8));
    String typed = reader.readLine();
    if (typed != null && typed.strip().equals(name)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.CANCELLED, "nothing was changed")
            .attempted("ask for '%s'".formatted(name))
            .found(typed == null ? "no answer" : "you typed '%s'".formatted(typed))
            .next("repeat the command"));
  }

  private static final String YES = "yes";

  /**
   * Asks for confirmation before disconnecting clients; does nothing if no disk is in use.
   *
   * @param attempted the command that would disconnect them, such as "stop vol0"
   * @throws RefusedException {@code in-use} if there is no terminal; {@code cancelled} if the
   *     answer is not "yes"
   */
  public void disconnect(UsedDisks used, String attempted) throws RefusedException, IOException {
    List<String> lines = used.lines();
    if (lines.isEmpty()) return;
    if (!shell.answers())
      throw new RefusedException(
          Refusal.of(RefusalCode.IN_USE, "clients would lose access to their disks")
              .attempted(attempted)
              .found(String.join(System.lineSeparator(), lines))
              .next("disconnect the clients, or add --yes to proceed anyway"));
    lines.forEach(shell.output()::say);
    type(shell, "These clients will lose access to their disks. Type 'yes' to continue: ", YES);
  }
}

package io.backstay.client.connection;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The reasons why a command would be refused now. Instead of failing, a dry run prints these
 * reasons along with the command's effects.
 */
public final class PreconditionErrors {
  private final List<ErrorInfo> errors = new ArrayList<>();

  /** Runs a check, and records the reason if it fails. */
  public interface Check {
    void run() throws BackstayException, IOException, InterruptedException;
  }

  public void runAndCollect(Check check) throws IOException, InterruptedException {
    try {
      check.run();
    } catch (BackstayException e) {
      errors.add(e.error());
    } catch (UnreachableException e) {
      errors.add(
          ErrorInfo.of(ErrorCode.UNREACHABLE, "a server cannot be reached")
              .found(String.valueOf(e.getMessage()))
              .next("to check the servers: backstay status"));
    }
  }

  public List<ErrorInfo> errors() {
    return List.copyOf(errors);
  }

  /**
   * Refuses the command if there is an obstacle. Called before the command changes anything.
   *
   * @throws BackstayException for the first obstacle
   */
  public static void requireNone(List<ErrorInfo> obstacles) throws BackstayException {
    if (!obstacles.isEmpty()) throw new BackstayException(obstacles.getFirst());
  }
}

package io.backstay.client.connection;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The reasons why a command would be refused now. Instead of failing, a dry run prints these
 * reasons along with the command's effects.
 */
public final class DryRunObstacles {
  private final List<Refusal> found = new ArrayList<>();

  /** Runs a check, and records the reason if it fails. */
  public interface Check {
    void run() throws RefusedException, IOException, InterruptedException;
  }

  public void check(Check check) throws IOException, InterruptedException {
    try {
      check.run();
    } catch (RefusedException e) {
      found.add(e.refusal());
    } catch (UnreachableException e) {
      found.add(
          Refusal.of(RefusalCode.UNREACHABLE, "a server cannot be reached")
              .found(String.valueOf(e.getMessage()))
              .next("to check the servers: backstay status"));
    }
  }

  public List<Refusal> found() {
    return List.copyOf(found);
  }

  /**
   * Refuses the command if there is an obstacle. Called before the command changes anything.
   *
   * @throws RefusedException for the first obstacle
   */
  public static void requireNone(List<Refusal> obstacles) throws RefusedException {
    if (!obstacles.isEmpty()) throw new RefusedException(obstacles.getFirst());
  }
}

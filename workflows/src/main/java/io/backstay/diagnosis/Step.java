package io.backstay.diagnosis;

import io.backstay.workflow.core.RunInput;
import java.util.List;
import java.util.Locale;

/** A step toward solving a problem. A recovery executes it, or an operator types its command. */
public sealed interface Step {
  /** Starts a workflow. */
  record Run(RunInput<?> input) implements Step {}

  /** Makes a volume's servers retry failed transfers immediately. */
  record Kick(String volume) implements Step {}

  /** Registers a volume that exists on servers but is missing from the catalog. */
  record Adopt(String volume) implements Step {}

  /** Accepts the loss of the newest writes, so that the volume can be served. */
  record AcceptLoss(String volume) implements Step {}

  /** Stops serving the volume, which flushes all its data to the data file. */
  record StopVolume(String volume) implements Step {}

  /** Serves the volume again. */
  record StartVolume(String volume) implements Step {}

  /**
   * Starts any of the group's servers that are not running.
   *
   * @param replaced servers to start without their previous files
   */
  record Up(List<String> replaced) implements Step {
    public Up {
      replaced = List.copyOf(replaced);
    }
  }

  /**
   * Sends a signal to a hung process.
   *
   * @param signal "CONT" or "KILL"
   */
  record Signal(String signal, long pid) implements Step {}

  /** Terminates a run that cannot be cancelled. The next run resumes its work (rule K2). */
  record EndRun(String workflowId) implements Step {}

  /** Lets a server that has diverged from the group sync with the catalog again (rule J4). */
  record Rejoin(String server) implements Step {}

  /** Changes the disks of an archive's pool. */
  record Disk(Verb verb, String archive, String path) implements Step {
    /** The subcommands of {@code backstay disk}. */
    public enum Verb {
      FAIL,
      INIT,
      ADD,
      DRAIN
    }
  }

  /** Lets the repair of an archive's pool run at full speed. */
  record StartRepair(String archive) implements Step {}

  /** Ends simulated failures. */
  record EndTest() implements Step {}

  /** A step on another host. An operator must run it; Backstay runs nothing remotely (rule N7). */
  record OnHost(String host, Step step) implements Step {
    /** The shell on the other host parses the command a second time. */
    private String overSsh() {
      String line = step.command();
      // An interactive shell expands "!" even between double quotes.
      if (line.contains("!"))
        return "ssh %s %s".formatted(CommandOfRun.quoted(host), CommandOfRun.quoted(line));
      return "ssh %s %s"
          .formatted(
              CommandOfRun.quoted(host),
              line.contains("'") ? '"' + line.replaceAll("[\"$`\\\\]", "\\\\$0") + '"' : line);
    }
  }

  /** A step that must be performed manually. */
  record ByHand(String task) implements Step {}

  /** This step, to be performed on another host. */
  default Step on(String host) {
    return this instanceof ByHand || this instanceof OnHost ? this : new OnHost(host, this);
  }

  /** The command line to type; empty for {@link ByHand}. */
  default String command() {
    return switch (this) {
      case Run run -> CommandOfRun.of(run.input());
      case Kick kick -> "backstay kick " + kick.volume();
      case Adopt adopt -> "backstay volume adopt " + adopt.volume();
      case AcceptLoss accept -> "backstay volume accept-loss " + accept.volume();
      case StopVolume stop -> "backstay volume stop " + stop.volume();
      case StartVolume start -> "backstay volume start " + start.volume();
      case Up up ->
          "backstay up"
              + (up.replaced().isEmpty() ? "" : " --replace " + String.join(",", up.replaced()));
      case Signal signal -> "kill -%s %d".formatted(signal.signal(), signal.pid());
      case EndRun run ->
          "backstay temporal workflow terminate --workflow-id "
              + CommandOfRun.quoted(run.workflowId());
      case Rejoin rejoin -> "backstay server rejoin " + rejoin.server();
      case Disk disk ->
          "backstay disk %s %s %s"
              .formatted(
                  disk.verb().name().toLowerCase(Locale.ROOT),
                  disk.archive(),
                  CommandOfRun.quoted(disk.path()));
      case StartRepair repair -> "backstay repair start --pool " + repair.archive();
      case EndTest _ -> "backstay drill end";
      case OnHost there -> there.overSsh();
      case ByHand _ -> "";
    };
  }
}

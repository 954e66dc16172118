package io.backstay.diagnosis;

import io.backstay.workflow.core.RunInput;
import java.util.List;
import java.util.Locale;

/** A step toward solving a problem. A recovery executes it, or an operator types its command. */
public sealed interface RemedyStep {
  /** Starts a workflow. */
  record StartWorkflow(RunInput<?> input) implements RemedyStep {}

  /** Makes a volume's servers retry failed transfers immediately. */
  record Kick(String volume) implements RemedyStep {}

  /** Registers a volume that exists on servers but is missing from the catalog. */
  record Adopt(String volume) implements RemedyStep {}

  /** Accepts the loss of the newest writes, so that the volume can be served. */
  record AcceptLoss(String volume) implements RemedyStep {}

  /** Stops serving the volume, which flushes all its data to the data file. */
  record StopVolume(String volume) implements RemedyStep {}

  /** Serves the volume again. */
  record StartVolume(String volume) implements RemedyStep {}

  /**
   * Starts any of the group's servers that are not running.
   *
   * @param replaced servers to start without their previous files
   */
  record StartServers(List<String> replaced) implements RemedyStep {
    public StartServers {
      replaced = List.copyOf(replaced);
    }
  }

  /**
   * Sends a signal to a hung process.
   *
   * @param signal "CONT" or "KILL"
   */
  record SignalProcess(String signal, long pid) implements RemedyStep {}

  /** Terminates a run that cannot be cancelled. The next run resumes its work. */
  record TerminateRun(String workflowId) implements RemedyStep {}

  /** Lets a server that has diverged from the group sync with the catalog again. */
  record Rejoin(String server) implements RemedyStep {}

  /** Changes the disks of an archive's pool. */
  record ChangePoolDisk(Action verb, String archive, String path) implements RemedyStep {
    /** The subcommands of {@code backstay disk}. */
    public enum Action {
      FAIL,
      INIT,
      ADD,
      DRAIN
    }
  }

  /** Lets the repair of an archive's pool run at full speed. */
  record ExpeditePoolRepair(String archive) implements RemedyStep {}

  /** Ends simulated failures. */
  record EndSimulation() implements RemedyStep {}

  /** A step on another host. An operator must run it; Backstay runs nothing remotely. */
  record OnOtherHost(String host, RemedyStep step) implements RemedyStep {
    /** The shell on the other host parses the command a second time. */
    private String sshCommand() {
      String line = step.command();
      // An interactive shell expands "!" even between double quotes.
      if (line.contains("!"))
        return "ssh %s %s"
            .formatted(
                EquivalentCommandFormatter.quote(host), EquivalentCommandFormatter.quote(line));
      return "ssh %s %s"
          .formatted(
              EquivalentCommandFormatter.quote(host),
              line.contains("'") ? '"' + line.replaceAll("[\"$`\\\\]", "\\\\$0") + '"' : line);
    }
  }

  /** A step that must be performed manually. */
  record Manual(String task) implements RemedyStep {}

  /** This step, to be performed on another host. */
  default RemedyStep onHost(String host) {
    return this instanceof Manual || this instanceof OnOtherHost
        ? this
        : new OnOtherHost(host, this);
  }

  /** The command line to type; empty for {@link Manual}. */
  default String command() {
    return switch (this) {
      case StartWorkflow startWorkflow -> EquivalentCommandFormatter.format(startWorkflow.input());
      case Kick kick -> "backstay kick " + kick.volume();
      case Adopt adopt -> "backstay volume adopt " + adopt.volume();
      case AcceptLoss accept -> "backstay volume accept-loss " + accept.volume();
      case StopVolume stop -> "backstay volume stop " + stop.volume();
      case StartVolume start -> "backstay volume start " + start.volume();
      case StartServers startServers ->
          "backstay up"
              + (startServers.replaced().isEmpty()
                  ? ""
                  : " --replace " + String.join(",", startServers.replaced()));
      case SignalProcess signal -> "kill -%s %d".formatted(signal.signal(), signal.pid());
      case TerminateRun run ->
          "backstay temporal workflow terminate --workflow-id "
              + EquivalentCommandFormatter.quote(run.workflowId());
      case Rejoin rejoin -> "backstay server rejoin " + rejoin.server();
      case ChangePoolDisk disk ->
          "backstay disk %s %s %s"
              .formatted(
                  disk.verb().name().toLowerCase(Locale.ROOT),
                  disk.archive(),
                  EquivalentCommandFormatter.quote(disk.path()));
      case ExpeditePoolRepair repair -> "backstay repair start --pool " + repair.archive();
      case EndSimulation _ -> "backstay drill end";
      case OnOtherHost there -> there.sshCommand();
      case Manual _ -> "";
    };
  }
}

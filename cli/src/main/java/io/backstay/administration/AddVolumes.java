package io.backstay.administration;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.Approval;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.Shell;
import io.backstay.group.GroupFile;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.terminal.Failure;
import io.backstay.wire.CatalogView;
import io.backstay.worker.Outcome;
import io.backstay.worker.Started;
import io.backstay.workflow.AddVolume;
import io.backstay.workflow.Place;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * {@code volume add} for many volumes (rule G9). Each one is a run of its own, so it is either
 * added completely or not at all. If the command is interrupted, repeating it adds the rest.
 */
final class AddVolumes {
  private static final int AT_ONCE = 4;

  private final Shell shell;
  private final GroupFile group;
  private final Result result = new Result(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());

  /**
   * @param existing volumes that the group already had, with the same kind and device
   */
  record Result(List<ObjectNode> added, List<String> existing, List<Failed> failed) {}

  record Failed(String volume, Failure error) {}

  private record Adding(AddVolume.Input input, Started run) {}

  AddVolumes(Shell shell, GroupFile group) {
    this.shell = shell;
    this.group = group;
  }

  /** Returns the exit code. */
  int add(List<AddVolume.Input> inputs) throws IOException, InterruptedException, RefusedException {
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Deque<Adding> running = new ArrayDeque<>();
      for (AddVolume.Input input : inputs) {
        if (running.size() == AT_ONCE) finish(connection, running.poll());
        try {
          new Approval(shell, group, connection).permitPaths(input);
          running.add(new Adding(input, connection.runs(group).start(input)));
        } catch (RefusedException e) {
          fail(input, Failure.of(e.refusal()));
        }
      }
      for (Adding one : running) finish(connection, one);
    }
    shell.output().object(result, this::text);
    if (result.failed.isEmpty()) return 0;
    return result.failed.size() < inputs.size()
        ? Failure.EXIT_PARTIAL
        : result.failed.getFirst().error.exit();
  }

  private void finish(GroupConnection connection, Adding one)
      throws IOException, InterruptedException {
    Outcome outcome = new RunStarter(shell, connection, group).outcome(one.run);
    if (outcome instanceof Outcome.Completed completed) {
      ObjectNode added = RunStarter.answer(completed);
      result.added.add(added);
      if (!shell.output().format().forMachines())
        shell.output().object(added, () -> AddVolumeCommand.text(added));
    } else if (RunStarter.refusal(outcome).code() == RefusalCode.ALREADY_EXISTS
        && isThere(one.input, connection.servers(group).catalog())) {
      result.existing.add(one.input.volume());
    } else fail(one.input, Failure.of(RunStarter.refusal(outcome)));
  }

  /** Another volume may have the same name. Another host may even have the same path. */
  private static boolean isThere(AddVolume.Input input, CatalogView view) {
    ProtectionRecord record = view.volumes().get(input.volume());
    if (record == null || record.kind() != input.kind()) return false;
    if (input.storage() != null && !input.storage().equals(record.storage())) return false;
    if (input.device() == null) return input.sizeBytes() == record.sizeBytes();
    Place place = Place.parse("device", input.device());
    return place.path().equals(record.device())
        && (place.node().isEmpty()
            || place.node().equals(view.server(record.storage()).map(ServerRecord::node)));
  }

  private void fail(AddVolume.Input input, Failure why) {
    result.failed.add(new Failed(input.volume(), why));
    if (!shell.output().format().forMachines())
      shell.output().say(input.volume() + ": " + why.text());
  }

  private String text() {
    StringBuilder text = new StringBuilder("added: " + result.added.size());
    if (!result.existing.isEmpty()) text.append(", already there: " + result.existing.size());
    if (!result.failed.isEmpty())
      text.append(", failed: " + Names.some(result.failed.stream().map(Failed::volume).toList()));
    return text.toString();
  }
}

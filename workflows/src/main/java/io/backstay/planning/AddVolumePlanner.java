package io.backstay.planning;

import io.backstay.activity.ServerCalls;
import io.backstay.model.OperationReport;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Plan;
import io.backstay.seam.DeviceFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.volume.AddVolumePlan;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

final class AddVolumePlanner {
  private final ServerCalls calls;
  private final ServersAsked asked;

  AddVolumePlanner(ServerCalls calls) {
    this.calls = calls;
    this.asked = new ServersAsked(calls);
  }

  AddVolumePlan plan(Plan.Head head, AddVolumeWorkflow.Input input, String run)
      throws RefusedException {
    AddVolumePlan.Wanted wanted = input.wanted();
    CatalogView view = calls.catalog();
    Set<String> unreachable =
        AddVolumePlan.choosesArchives(view, wanted) ? asked.away(view, input.volume()) : Set.of();
    AddVolumePlan.Parties parties = AddVolumePlan.servers(view, wanted, unreachable);
    AddVolumePlan.Found found = found(wanted, parties.storage().name());
    Optional<ProtectionRecord> existing = Optional.ofNullable(view.volumes().get(input.volume()));
    Map<String, Optional<Reply.VolumeFacts>> answers =
        asked.answers(input.volume(), parties.archives().stream().map(ServerRecord::name).toList());
    if (existing.isEmpty()) AddVolumePlan.requireThere(parties, answers.keySet());
    Set<String> knowing = new TreeSet<>();
    if (existing.isPresent()) {
      knowing.addAll(asked.facts(input.volume(), List.of(parties.storage().name())).keySet());
      answers.forEach((server, facts) -> {
        if (facts.isPresent()) knowing.add(server);
      });
      // If a finished run is reset, it receives its previous result again (rule K3).
      knowing.removeIf(server -> tookFor(run, server, input.volume()));
      // An unreachable archive gets the volume later, once the diagnosis finds the copy missing.
      for (ServerRecord archive : parties.archives())
        if (!answers.containsKey(archive.name())) knowing.add(archive.name());
    }
    return AddVolumePlan.choose(head, wanted, parties, found, existing, knowing);
  }

  private AddVolumePlan.Found found(AddVolumePlan.Wanted wanted, String storage) {
    if (wanted.log().isEmpty())
      return AddVolumePlan.Found.of(
          device(storage, wanted.device().orElseThrow()), Optional.empty());
    Reply.OwnPlace own =
        calls.ask(storage, new Command.FindOwnPlace(wanted.volume()), Reply.OwnPlace.class);
    DeviceFacts log = device(storage, wanted.log().get().path().orElse(own.log())).facts();
    return AddVolumePlan.Found.of(
        device(storage, wanted.device().orElse(own.data())), Optional.of(log));
  }

  private Reply.DeviceFound device(String storage, String path) {
    return asked.device(storage, path, Optional.empty());
  }

  /** Whether this run already added the volume to the server; a retry must get the same result. */
  private boolean tookFor(String run, String server, String volume) {
    String operation = run + "/" + AddVolumeWorkflow.Input.step(server);
    return calls.asked(server, new Command.Watch(operation, volume))
            instanceof Reply.Operation known
        && known.report().state() == OperationReport.State.DONE;
  }
}

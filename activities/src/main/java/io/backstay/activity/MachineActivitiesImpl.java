package io.backstay.activity;

import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.Signed;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
import java.util.Optional;

/** Implements {@link MachineActivities} with one command each. */
public record MachineActivitiesImpl(ServerCalls calls) implements MachineActivities {
  @Override
  public MachinePreview prepareMachine(String run, MachineOrder order, Signed access) {
    Optional<Signed> grant =
        order.purpose() == MachineOrder.Purpose.REHEARSAL ? Optional.empty() : calls.grant(run);
    var prepare = new MachineCommand.PrepareMachine(run, order, access, grant);
    return calls.ask(order.storage(), prepare, Reply.MachinePlanned.class).preview();
  }

  @Override
  public Reply.MachineProgress launchMachine(String run, String storage) {
    return calls.ask(storage, new MachineCommand.LaunchMachine(run), Reply.MachineProgress.class);
  }

  @Override
  public Reply.Done abandonMachine(String run, String storage) {
    return calls.ask(storage, new MachineCommand.AbandonMachine(run), Reply.Done.class);
  }
}

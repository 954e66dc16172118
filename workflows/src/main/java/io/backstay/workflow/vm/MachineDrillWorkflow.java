package io.backstay.workflow.vm;

import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.Grants;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.Span;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.List;

/**
 * Rehearses the restore of a virtual machine (rule V17): boots a copy without a network from the
 * newest moment, waits for its guest agent, and removes the copy. Completes only if the agent
 * answered.
 */
@WorkflowInterface
public interface MachineDrillWorkflow {
  String TYPE = "MachineDrill";

  /**
   * @param volume the volume of the VM's definition
   * @param storage the server on whose host the copy runs; null for the VM's own
   * @param directory for the copy's temporary files; null for the default
   * @param timeout how long to wait for the guest, see {@link Span}; null for 10 minutes, or for 1
   *     minute if the VM has no agent
   * @param grant see {@link Grants}: a signed {@link io.backstay.model.MachineAccess}
   */
  record Input(String volume, String storage, String directory, String timeout, String grant)
      implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (storage != null) Names.require("server", storage);
      if (directory != null) Place.parse("directory", directory);
      if (timeout != null) Span.parse(timeout);
      Grants.decode(grant);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.RESTORE;
    }

    @Override
    public String workflowId() {
      return "machine-drill/" + MachineVolumes.prefixOf(volume);
    }

    @Override
    public String summary() {
      return "restore drill for the VM " + MachineVolumes.prefixOf(volume);
    }
  }

  /**
   * @param time the moment that was booted
   * @param seconds from the start of the copy until its agent answered
   * @param warnings how the copy differed from the original, for people
   */
  record Result(String vm, String host, Instant time, double seconds, List<String> warnings) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}

package io.backstay.workflow.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.VmVolumes;
import io.backstay.wire.GrantCodec;
import io.backstay.workflow.core.DurationParser;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.List;

/**
 * Rehearses the restore of a virtual machine: boots a copy without a network from the newest
 * moment, waits for its guest agent, and removes the copy. Completes only if the agent answered.
 */
@WorkflowInterface
public interface VmDrillWorkflow {
  String TYPE = "VmDrill";

  /** The name of {@link Input#checkOnly} in a schedule. */
  String CHECK_ONLY_FIELD = "checkOnly";

  /**
   * @param volume the volume of the VM's definition
   * @param storage the server on whose host the copy runs; null for the VM's own
   * @param directory for the copy's temporary files; null for the default
   * @param timeout how long to wait for the guest, see {@link DurationParser}; null for 10 minutes,
   *     or for 1 minute if the VM has no agent
   * @param grant see {@link GrantCodec}: a signed {@link io.backstay.model.VmBackupReadPermission}
   * @param checkOnly true to check that the host could take over the VM, without booting it
   */
  record Input(
      String volume,
      String storage,
      String directory,
      String timeout,
      String grant,
      @JsonInclude(JsonInclude.Include.NON_NULL) Boolean checkOnly)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (storage != null) Names.requireValid("server", storage);
      if (directory != null) HostPath.parse("directory", directory);
      if (timeout != null) DurationParser.parse(timeout);
      GrantCodec.decode(grant);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RESTORE;
    }

    @Override
    public String workflowId() {
      return "vm-drill/"
          + VmVolumes.prefixOf(volume)
          + (Boolean.TRUE.equals(checkOnly) ? "/check" : "");
    }

    @Override
    public String summary() {
      return (Boolean.TRUE.equals(checkOnly)
              ? "standby check for the VM "
              : "restore drill for the VM ")
          + VmVolumes.prefixOf(volume);
    }
  }

  /**
   * @param time the moment that was booted
   * @param seconds from the start of the copy until its agent answered; 0 if it was only a check
   * @param warnings how the copy differed from the original, for people
   */
  record Result(String vm, String host, Instant time, double seconds, List<String> warnings) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}

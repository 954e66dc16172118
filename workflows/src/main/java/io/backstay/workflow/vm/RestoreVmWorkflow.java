package io.backstay.workflow.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.OperationKind;
import io.backstay.model.VmRestoreRequest;
import io.backstay.wire.GrantCodec;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Restores a virtual machine, with its disks and definition, on any host. */
@WorkflowInterface
public interface RestoreVmWorkflow {
  String TYPE = "RestoreVm";

  /**
   * @param grant see {@link GrantCodec}: a signed {@link io.backstay.model.VmBackupReadPermission}.
   *     The run also waits for an operator's approval of the request
   */
  record Input(VmRestoreRequest request, String grant) implements RunInput<Result> {
    public Input {
      if (request == null || request.purpose() == VmRestoreRequest.Purpose.REHEARSAL)
        throw new IllegalArgumentException(
            "'request' must be for the original VM or a copy; use 'backstay vm restore'");
      GrantCodec.decode(grant);
    }

    @Override
    public String volume() {
      return request.volume();
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RESTORE;
    }

    @Override
    public boolean needsGrant() {
      return true;
    }

    /** Only one run at a time restores the original, on whichever host. */
    @Override
    public String workflowId() {
      return "restore-vm/"
          + request.sourceVolumePrefix()
          + request.name().map(name -> "/" + request.storage() + "/" + name).orElse("");
    }

    /** Names everything that an approval permits. */
    @Override
    public String summary() {
      return "restore of the VM %s %s on %s%s%s%s"
          .formatted(
              request.sourceVolumePrefix(),
              request.name().map("as %s"::formatted).orElse("in place"),
              request.storage(),
              request.devices().isEmpty()
                  ? ""
                  : " to " + String.join(", ", request.devices().values()),
              request.lost().map(", because %s is lost"::formatted).orElse(""),
              request.approved().isEmpty()
                  ? ""
                  : ", with " + String.join(", ", request.approved()));
    }
  }

  /**
   * @param copy whether the VM has a new identity, and its network links are down
   * @param started whether the VM was started
   * @param time the restored moment
   * @param disks the new files, by target
   * @param former file with the VM's previous definition; null if the host did not have the VM
   * @param warnings how the VM differs from the original, and what is left to do, for people
   */
  record Result(
      String vm,
      String host,
      boolean copy,
      boolean started,
      Instant time,
      Map<String, String> disks,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String former,
      List<String> warnings) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}

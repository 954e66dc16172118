package io.backstay.workflow.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.OperationKind;
import io.backstay.model.VmRestoreRequest;
import io.backstay.workflow.core.GrantCodec;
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
   * @param grant see {@link GrantCodec}: a signed {@link io.backstay.model.VmReadPermission}. The
   *     run also waits for an operator's approval of the order
   */
  record Input(VmRestoreRequest order, String grant) implements RunInput<Result> {
    public Input {
      if (order == null || order.purpose() == VmRestoreRequest.Purpose.REHEARSAL)
        throw new IllegalArgumentException(
            "'order' must be for the original VM or a copy; use 'backstay vm restore'");
      GrantCodec.decode(grant);
    }

    @Override
    public String volume() {
      return order.volume();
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
          + order.volumePrefix()
          + order.name().map(name -> "/" + order.storage() + "/" + name).orElse("");
    }

    /** Names everything that an approval permits. */
    @Override
    public String summary() {
      return "restore of the VM %s %s on %s%s%s%s"
          .formatted(
              order.volumePrefix(),
              order.name().map("as %s"::formatted).orElse("in place"),
              order.storage(),
              order.devices().isEmpty() ? "" : " to " + String.join(", ", order.devices().values()),
              order.lost().map(", because %s is lost"::formatted).orElse(""),
              order.approved().isEmpty() ? "" : ", with " + String.join(", ", order.approved()));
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

package io.backstay.workflow.pool;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.PoolPathSyntax;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;

/** Reads every shard of some files in an archive's pool, and repairs them if asked. */
@WorkflowInterface
public interface CheckObjectsWorkflow {
  String TYPE = "CheckObjects";

  /**
   * @param object a file such as {@code vol0/image-000000/000003}, or a volume's name for all its
   *     files
   * @param repair whether to rewrite what is damaged or missing; null for false
   */
  record Input(String archive, String object, Boolean repair) implements RunInput<Result> {
    public Input {
      Names.requireValid("server", archive);
      object = PoolPathSyntax.normalizeObject(object);
      repair = Objects.requireNonNullElse(repair, false);
    }

    @Override
    public String volume() {
      return archive;
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.POOL;
    }

    @Override
    public String workflowId() {
      return "object-%s/%s/%s".formatted(verb(), archive, object);
    }

    @Override
    public String summary() {
      return "%s the shards of %s on %s".formatted(verb(), object, archive);
    }

    private String verb() {
      return repair ? "repair" : "verify";
    }
  }

  /** The run completes even if it has found damage. */
  record Result(String archive, String object, boolean repair, WorkResult.ObjectsChecked found) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}

package io.backstay.worker;

import io.backstay.workflow.core.RunSearchAttributes;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.enums.v1.IndexedValueType;
import io.temporal.api.operatorservice.v1.AddSearchAttributesRequest;
import io.temporal.api.operatorservice.v1.ListSearchAttributesRequest;
import io.temporal.serviceclient.OperatorServiceStubs;
import io.temporal.serviceclient.OperatorServiceStubsOptions;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** Registers the search attributes of a group if they do not exist. */
final class SearchAttributeRegistrar {
  private static final Logger LOG = LoggerFactory.getLogger(SearchAttributeRegistrar.class);

  private final OperatorServiceStubs operator;
  private final String namespace;
  private boolean isRefused;

  SearchAttributeRegistrar(WorkflowServiceStubs temporal, String namespace) {
    this.operator =
        OperatorServiceStubs.newServiceStubs(
            OperatorServiceStubsOptions.newBuilder()
                .setChannel(temporal.getRawChannel())
                .validateAndBuildWithDefaults());
    this.namespace = namespace;
  }

  /**
   * Registers any missing search attributes. On failure, logs a warning and returns false; runs
   * must then not use the attributes.
   */
  boolean ensureRegistered() {
    try {
      boolean there = areRegistered();
      if (!there) {
        register();
        there = areRegistered();
      }
      if (!there) LOG.warn("the search attributes are missing although they were registered");
      return there;
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.UNAVAILABLE) throw e;
      Level level = isRefused ? Level.DEBUG : Level.WARN;
      isRefused = true;
      LOG.atLevel(level)
          .log(
              "cannot register the search attributes {} ({}): runs still work, but the web UI"
                  + " cannot filter them by volume or server",
              RunSearchAttributes.ALL.stream().map(key -> key.getName()).toList(),
              e.getMessage());
      return false;
    }
  }

  boolean areRegistered() {
    Map<String, IndexedValueType> found =
        operator
            .blockingStub()
            .listSearchAttributes(
                ListSearchAttributesRequest.newBuilder().setNamespace(namespace).build())
            .getCustomAttributesMap();
    return RunSearchAttributes.ALL.stream()
        .allMatch(key -> found.get(key.getName()) == IndexedValueType.INDEXED_VALUE_TYPE_KEYWORD);
  }

  private void register() {
    AddSearchAttributesRequest.Builder request =
        AddSearchAttributesRequest.newBuilder().setNamespace(namespace);
    RunSearchAttributes.ALL.forEach(key ->
        request.putSearchAttributes(key.getName(), IndexedValueType.INDEXED_VALUE_TYPE_KEYWORD));
    try {
      operator.blockingStub().addSearchAttributes(request.build());
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) throw e;
    }
  }
}

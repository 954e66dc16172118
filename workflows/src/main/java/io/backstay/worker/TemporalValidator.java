package io.backstay.worker;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.workflow.core.RunSearchAttributes;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.common.v1.WorkflowExecution;
import io.temporal.api.workflowservice.v1.DescribeNamespaceRequest;
import io.temporal.api.workflowservice.v1.DescribeNamespaceResponse;
import io.temporal.api.workflowservice.v1.GetSystemInfoRequest;
import io.temporal.api.workflowservice.v1.SignalWorkflowExecutionRequest;
import io.temporal.api.workflowservice.v1.WorkflowServiceGrpc.WorkflowServiceBlockingStub;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.SSLException;

/** Checks that a Temporal server has everything a group's runs need. Read-only. */
public final class TemporalValidator implements AutoCloseable {
  /** Older servers do not support the policy that Backstay uses to start runs. */
  private static final int MINOR_MIN = 24;

  private static final Pattern VERSION = Pattern.compile("1\\.(\\d+)\\..*");
  private static final int TIMEOUT_SECONDS = 10;

  private final TemporalClientConfig access;
  private final WorkflowServiceStubs temporal;
  private final TemporalNamespace groupNamespace;
  private final Path groupAuthority;
  private final List<Finding> findings = new ArrayList<>();

  /** The checks, in the order in which they run. */
  public enum CheckKind {
    CONNECTION,
    VERSION,
    NAMESPACE,
    RETENTION,
    SEARCH_ATTRIBUTES,
    PERMISSIONS
  }

  /**
   * @param next what to do; empty if nothing is missing
   */
  public record Finding(
      CheckKind part,
      String found,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> next) {
    public boolean isOk() {
      return next.isEmpty();
    }
  }

  /**
   * @param groupAuthority certificate of the group's authority, which the server must trust
   */
  public TemporalValidator(
      TemporalClientConfig access, String namespace, String group, Path groupAuthority) {
    this.access = access;
    this.groupAuthority = groupAuthority;
    this.temporal = WorkflowServiceStubs.newServiceStubs(access.stubOptions().build());
    this.groupNamespace = new TemporalNamespace(temporal, namespace, access.ownerId(group));
  }

  /** Returns one finding per part, stopping at a failure that makes further checks impossible. */
  public List<Finding> run() {
    findings.clear();
    try {
      String version =
          stub().getSystemInfo(GetSystemInfoRequest.getDefaultInstance()).getServerVersion();
      recordPassed(CheckKind.CONNECTION, access.address());
      checkVersion(version);
    } catch (StatusRuntimeException e) {
      checkConnection(e);
      return List.copyOf(findings);
    }
    Optional<DescribeNamespaceResponse> found = checkNamespace();
    if (found.isPresent()) {
      checkRetention(found.get());
      checkSearchAttributes();
      checkPermissions();
    }
    return List.copyOf(findings);
  }

  private WorkflowServiceBlockingStub stub() {
    return temporal.blockingStub().withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  private void recordPassed(CheckKind checkKind, String found) {
    findings.add(new Finding(checkKind, found, Optional.empty()));
  }

  private void fail(CheckKind checkKind, String found, String next) {
    findings.add(new Finding(checkKind, found, Optional.of(next)));
  }

  private void checkConnection(StatusRuntimeException e) {
    Throwable root = e;
    boolean isTls = false;
    while (root.getCause() != null) {
      root = root.getCause();
      isTls |= root instanceof SSLException;
    }
    String found = "%s: %s".formatted(access.address(), root.getMessage());
    if (e.getStatus().getCode() == Status.Code.PERMISSION_DENIED)
      fail(
          CheckKind.CONNECTION,
          found,
          "allow clients with this group's certificates: " + trusted());
    else if (isTls)
      fail(
          CheckKind.CONNECTION,
          found,
          "one side rejected the other's certificate. --ca must be the server's CA, --name (currently %s) must be a name in the server's certificate, and %s"
              .formatted(access.name(), trusted()));
    else
      fail(
          CheckKind.CONNECTION,
          found,
          "check that the server is running, its address is correct and no firewall blocks"
              + " it; also, "
              + trusted());
  }

  private String trusted() {
    return "the server must trust %s (in its configuration: tls.frontend.server.clientCaFiles)"
        .formatted(groupAuthority);
  }

  private void checkVersion(String version) {
    Matcher parts = VERSION.matcher(version);
    boolean isOld = parts.matches() && Integer.parseInt(parts.group(1)) < MINOR_MIN;
    if (isOld)
      fail(
          CheckKind.VERSION,
          "server " + version,
          "upgrade the server to 1.%d or newer".formatted(MINOR_MIN));
    else recordPassed(CheckKind.VERSION, "server " + version);
  }

  private Optional<DescribeNamespaceResponse> checkNamespace() {
    String name = groupNamespace.name();
    try {
      DescribeNamespaceResponse found =
          stub()
              .describeNamespace(DescribeNamespaceRequest.newBuilder().setNamespace(name).build());
      Optional<String> owner = TemporalNamespace.owner(found);
      if (owner.isPresent() && !owner.get().equals(groupNamespace.group()))
        fail(
            CheckKind.NAMESPACE,
            "%s belongs to group %s".formatted(name, owner.get()),
            "choose another namespace: --namespace NAME");
      else recordPassed(CheckKind.NAMESPACE, name);
      return Optional.of(found);
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.NOT_FOUND)
        fail(
            CheckKind.NAMESPACE,
            "%s does not exist yet".formatted(name),
            "'backstay temporal move' creates it. If the group is not allowed to create namespaces, a cluster administrator must run: temporal operator namespace create --namespace %s --retention %dd --data %s=%s"
                .formatted(
                    name,
                    TemporalNamespace.RETENTION.toDays(),
                    TemporalNamespace.OWNER,
                    groupNamespace.group()));
      else
        fail(
            CheckKind.NAMESPACE,
            "%s: %s".formatted(name, e.getMessage()),
            "grant the operators and workers of group %s access, or choose another namespace: --namespace NAME"
                .formatted(groupNamespace.group()));
      return Optional.empty();
    }
  }

  private void checkRetention(DescribeNamespaceResponse found) {
    long days = TemporalNamespace.retention(found).toDays();
    long wanted = TemporalNamespace.RETENTION.toDays();
    if (days < wanted)
      fail(
          CheckKind.RETENTION,
          "histories are kept for %d days".formatted(days),
          "temporal operator namespace update --namespace %s --retention %dd"
              .formatted(groupNamespace.name(), wanted));
    else recordPassed(CheckKind.RETENTION, "%d days".formatted(days));
  }

  private void checkSearchAttributes() {
    List<String> names = RunSearchAttributes.ALL.stream().map(key -> key.getName()).toList();
    try {
      if (new SearchAttributeRegistrar(temporal, groupNamespace.name()).areRegistered()) {
        recordPassed(CheckKind.SEARCH_ATTRIBUTES, String.join(", ", names));
        return;
      }
      fail(
          CheckKind.SEARCH_ATTRIBUTES,
          "the search attributes are missing",
          "temporal operator search-attribute create --namespace %s %s"
              .formatted(
                  groupNamespace.name(),
                  names.stream()
                      .map(name -> "--name %s --type Keyword".formatted(name))
                      .collect(Collectors.joining(" "))));
    } catch (StatusRuntimeException e) {
      fail(
          CheckKind.SEARCH_ATTRIBUTES,
          String.valueOf(e.getMessage()),
          "runs still work without the search attributes, but the web UI cannot filter runs"
              + " by volume or server");
    }
  }

  /** Signalling a nonexistent run needs the same permission as starting a run. */
  private void checkPermissions() {
    try {
      stub()
          .signalWorkflowExecution(
              SignalWorkflowExecutionRequest.newBuilder()
                  .setNamespace(groupNamespace.name())
                  .setWorkflowExecution(
                      WorkflowExecution.newBuilder().setWorkflowId("backstay-temporal-check"))
                  .setSignalName("check")
                  .build());
      recordPassed(CheckKind.PERMISSIONS, "runs can be started");
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.NOT_FOUND)
        recordPassed(CheckKind.PERMISSIONS, "runs can be started");
      else
        fail(
            CheckKind.PERMISSIONS,
            String.valueOf(e.getMessage()),
            "grant the operators and workers of group %s write access to namespace %s"
                .formatted(groupNamespace.group(), groupNamespace.name()));
    }
  }

  @Override
  public void close() {
    temporal.shutdownNow();
  }
}

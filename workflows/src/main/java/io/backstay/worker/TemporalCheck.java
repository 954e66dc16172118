package io.backstay.worker;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.workflow.core.Attributes;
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

/** Checks that a Temporal server has everything a group's runs need (rule N10). Read-only. */
public final class TemporalCheck implements AutoCloseable {
  /** Older servers do not support the policy that Backstay uses to start runs (rule K2). */
  private static final int MINOR_MIN = 24;

  private static final Pattern VERSION = Pattern.compile("1\\.(\\d+)\\..*");
  private static final int ANSWER_SECONDS_MAX = 10;

  private final TemporalAccess access;
  private final WorkflowServiceStubs temporal;
  private final GroupNamespace space;
  private final Path groupAuthority;
  private final List<Finding> findings = new ArrayList<>();

  /** The checks, in the order in which they run. */
  public enum Part {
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
      Part part, String found, @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> next) {
    public boolean isGood() {
      return next.isEmpty();
    }
  }

  /**
   * @param groupAuthority certificate of the group's authority, which the server must trust
   */
  public TemporalCheck(TemporalAccess access, String namespace, String group, Path groupAuthority) {
    this.access = access;
    this.groupAuthority = groupAuthority;
    this.temporal = WorkflowServiceStubs.newServiceStubs(access.stubs().build());
    this.space = new GroupNamespace(temporal, namespace, access.owner(group));
  }

  /** Returns one finding per part, stopping at a failure that makes further checks impossible. */
  public List<Finding> run() {
    findings.clear();
    try {
      String version =
          stub().getSystemInfo(GetSystemInfoRequest.getDefaultInstance()).getServerVersion();
      good(Part.CONNECTION, access.address());
      version(version);
    } catch (StatusRuntimeException e) {
      connection(e);
      return List.copyOf(findings);
    }
    Optional<DescribeNamespaceResponse> found = namespace();
    if (found.isPresent()) {
      retention(found.get());
      searchAttributes();
      permissions();
    }
    return List.copyOf(findings);
  }

  private WorkflowServiceBlockingStub stub() {
    return temporal.blockingStub().withDeadlineAfter(ANSWER_SECONDS_MAX, TimeUnit.SECONDS);
  }

  private void good(Part part, String found) {
    findings.add(new Finding(part, found, Optional.empty()));
  }

  private void bad(Part part, String found, String next) {
    findings.add(new Finding(part, found, Optional.of(next)));
  }

  private void connection(StatusRuntimeException e) {
    Throwable root = e;
    boolean isTls = false;
    while (root.getCause() != null) {
      root = root.getCause();
      isTls |= root instanceof SSLException;
    }
    String found = "%s: %s".formatted(access.address(), root.getMessage());
    if (e.getStatus().getCode() == Status.Code.PERMISSION_DENIED)
      bad(Part.CONNECTION, found, "allow clients with this group's certificates: " + trusted());
    else if (isTls)
      bad(
          Part.CONNECTION,
          found,
          "one side rejected the other's certificate. --ca must be the server's CA, --name (currently %s) must be a name in the server's certificate, and %s"
              .formatted(access.name(), trusted()));
    else
      bad(
          Part.CONNECTION,
          found,
          "check that the server is running, its address is correct and no firewall blocks"
              + " it; also, "
              + trusted());
  }

  private String trusted() {
    return "the server must trust %s (in its configuration: tls.frontend.server.clientCaFiles)"
        .formatted(groupAuthority);
  }

  private void version(String version) {
    Matcher parts = VERSION.matcher(version);
    boolean isOld = parts.matches() && Integer.parseInt(parts.group(1)) < MINOR_MIN;
    if (isOld)
      bad(
          Part.VERSION,
          "server " + version,
          "upgrade the server to 1.%d or newer".formatted(MINOR_MIN));
    else good(Part.VERSION, "server " + version);
  }

  private Optional<DescribeNamespaceResponse> namespace() {
    String name = space.name();
    try {
      DescribeNamespaceResponse found =
          stub()
              .describeNamespace(DescribeNamespaceRequest.newBuilder().setNamespace(name).build());
      Optional<String> owner = GroupNamespace.owner(found);
      if (owner.isPresent() && !owner.get().equals(space.group()))
        bad(
            Part.NAMESPACE,
            "%s belongs to group %s".formatted(name, owner.get()),
            "choose another namespace: --namespace NAME");
      else good(Part.NAMESPACE, name);
      return Optional.of(found);
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.NOT_FOUND)
        bad(
            Part.NAMESPACE,
            "%s does not exist yet".formatted(name),
            "'backstay temporal move' creates it. If the group is not allowed to create namespaces, a cluster administrator must run: temporal operator namespace create --namespace %s --retention %dd --data %s=%s"
                .formatted(
                    name, GroupNamespace.RETENTION.toDays(), GroupNamespace.OWNER, space.group()));
      else
        bad(
            Part.NAMESPACE,
            "%s: %s".formatted(name, e.getMessage()),
            "grant the operators and workers of group %s access, or choose another namespace: --namespace NAME"
                .formatted(space.group()));
      return Optional.empty();
    }
  }

  private void retention(DescribeNamespaceResponse found) {
    long days = GroupNamespace.retention(found).toDays();
    long wanted = GroupNamespace.RETENTION.toDays();
    if (days < wanted)
      bad(
          Part.RETENTION,
          "histories are kept for %d days".formatted(days),
          "temporal operator namespace update --namespace %s --retention %dd"
              .formatted(space.name(), wanted));
    else good(Part.RETENTION, "%d days".formatted(days));
  }

  private void searchAttributes() {
    List<String> names = Attributes.ALL.stream().map(key -> key.getName()).toList();
    try {
      if (new SearchAttributes(temporal, space.name()).areRegistered()) {
        good(Part.SEARCH_ATTRIBUTES, String.join(", ", names));
        return;
      }
      bad(
          Part.SEARCH_ATTRIBUTES,
          "the search attributes are missing",
          "temporal operator search-attribute create --namespace %s %s"
              .formatted(
                  space.name(),
                  names.stream()
                      .map(name -> "--name %s --type Keyword".formatted(name))
                      .collect(Collectors.joining(" "))));
    } catch (StatusRuntimeException e) {
      bad(
          Part.SEARCH_ATTRIBUTES,
          String.valueOf(e.getMessage()),
          "runs still work without the search attributes, but the web UI cannot filter runs"
              + " by volume or server");
    }
  }

  /** Signalling a nonexistent run needs the same permission as starting a run. */
  private void permissions() {
    try {
      stub()
          .signalWorkflowExecution(
              SignalWorkflowExecutionRequest.newBuilder()
                  .setNamespace(space.name())
                  .setWorkflowExecution(
                      WorkflowExecution.newBuilder().setWorkflowId("backstay-temporal-check"))
                  .setSignalName("check")
                  .build());
      good(Part.PERMISSIONS, "runs can be started");
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.NOT_FOUND)
        good(Part.PERMISSIONS, "runs can be started");
      else
        bad(
            Part.PERMISSIONS,
            String.valueOf(e.getMessage()),
            "grant the operators and workers of group %s write access to namespace %s"
                .formatted(space.group(), space.name()));
    }
  }

  @Override
  public void close() {
    temporal.shutdownNow();
  }
}

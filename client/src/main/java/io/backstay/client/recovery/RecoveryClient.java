package io.backstay.client.recovery;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.run.GrantIssuer;
import io.backstay.client.run.GrantScope;
import io.backstay.client.run.RunHandle;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.wire.Command;
import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.PrivilegedRepairTask;
import io.backstay.worker.RecoveryApprovalClient;
import io.backstay.worker.StartResult;
import io.backstay.worker.TemporalRunClient;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.recovery.PrivilegedRepairActivities.RepairResult;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Recoveries that are running, and the operator's answers to their questions. */
public final class RecoveryClient {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final int POLLS_MAX = 600;
  private static final Pattern RECOVERY_ID = Pattern.compile("recover/([^/]+)");

  private final ClientConnection connection;

  public RecoveryClient(ClientConnection connection) {
    this.connection = connection;
  }

  /** The operator's part of a group recovery. */
  public interface ServerRepairAction {
    RepairResult run() throws BackstayException, IOException, InterruptedException;
  }

  /**
   * Takes the operator's steps as an activity of the run. If the run is already past that activity,
   * they are taken beside it, and the run finds their effect in its next diagnosis. If they fail, a
   * run that was started for them is cancelled.
   */
  public void runPrivilegedRepair(
      RunHandle<RecoverGroupWorkflow.Result> run, ServerRepairAction steps)
      throws BackstayException, IOException, InterruptedException {
    if (run.startMode() == StartResult.StartedOrAttached.ATTACHED) {
      steps.run();
      return;
    }
    Optional<PrivilegedRepairTask> task =
        connection.temporalRunClient().claimPrivilegedRepair(run.key());
    try {
      RepairResult repairs = steps.run();
      task.ifPresent(claimed -> claimed.complete(repairs));
    } catch (BackstayException | IOException e) {
      cancel(run, e);
      throw e;
    } finally {
      task.ifPresent(PrivilegedRepairTask::close);
    }
  }

  /** Waits briefly for the end, so that repeating the command starts a new run. */
  private void cancel(RunHandle<?> run, Exception cause) {
    try {
      connection.temporalRunClient().cancel(run.key(), cause.getMessage());
      run.endsWithin(Duration.ofSeconds(10));
    } catch (BackstayException | UnreachableException e) {
      cause.addSuppressed(e);
    }
  }

  /** All running recoveries. */
  public List<RecoverySummary> listRunning() throws UnreachableException {
    return recoveries().listOpenRecoveries().stream().map(RecoverySummary::of).toList();
  }

  /** The pending question of a volume's recovery; empty if there is none. */
  public Optional<RecoverWorkflow.ApprovalRequest> findPendingApproval(String volume)
      throws BackstayException, UnreachableException {
    return recoveries().pendingRequest(volume);
  }

  /**
   * Waits until a recovery asks a question; empty if it finishes without asking.
   *
   * @param steps receives the description of each step that the run reaches
   */
  public Optional<RecoverWorkflow.ApprovalRequest> awaitApprovalRequest(
      RunHandle<?> run, String volume, Consumer<String> steps)
      throws BackstayException, UnreachableException {
    String step = "";
    while (!run.endsWithin(Duration.ofSeconds(1))) {
      Optional<RecoverWorkflow.ApprovalRequest> question = findPendingApproval(volume);
      if (question.isPresent()) return question;
      String now =
          connection
              .temporalRunClient()
              .queryCurrentStep(run.key())
              .map(RunStatus::step)
              .orElse(step);
      if (!now.equals(step)) steps.accept(now);
      step = now;
    }
    return Optional.empty();
  }

  /** Rejects the data loss that the question describes, which stops the recovery. */
  public ApprovalResult reject(RecoverWorkflow.ApprovalRequest approvalRequest)
      throws BackstayException, UnreachableException {
    recoveries().reject(approvalRequest);
    return new ApprovalResult(approvalRequest.volume(), false);
  }

  /**
   * Approves questions as they come up, until the returned object is closed.
   *
   * @param agreed for each volume, the questions that the operator has approved in advance
   */
  public AutoCloseable autoApprove(Map<String, Predicate<RecoverWorkflow.ApprovalRequest>> agreed) {
    var calls =
        new DataLossApprovalSender.RecoveryApi() {
          @Override
          public Optional<RecoverWorkflow.ApprovalRequest> findPendingApproval(String volume)
              throws BackstayException, IOException {
            return RecoveryClient.this.findPendingApproval(volume);
          }

          @Override
          public void sendApproval(RecoverWorkflow.ApprovalRequest approvalRequest)
              throws BackstayException, IOException, InterruptedException {
            acceptLoss(approvalRequest);
          }

          @Override
          public void issueGrant(RecoverWorkflow.ApprovalRequest approvalRequest)
              throws BackstayException, IOException, InterruptedException {
            approveRestore(approvalRequest);
          }
        };
    return new DataLossApprovalSender(connection.env(), calls, agreed);
  }

  /**
   * The pending question of a run; empty if it has none, or is not a recovery.
   *
   * @param workflowId {@code recover/NAME} also finds a recovery that was started under another id
   */
  public Optional<RecoverWorkflow.ApprovalRequest> findPendingApprovalOfRun(String workflowId)
      throws BackstayException, UnreachableException {
    Optional<String> volume =
        connection
            .temporalRunClient()
            .findOpen(workflowId)
            .flatMap(TemporalRunClient.ActiveRun::input)
            .filter(input ->
                input instanceof RecoverWorkflow.Input
                    || input instanceof RecoverDqliteWorkflow.Input)
            .map(RunInput::volume);
    if (volume.isPresent()) return findPendingApproval(volume.get());
    Matcher usualId = RECOVERY_ID.matcher(workflowId);
    return usualId.matches() ? findPendingApproval(usualId.group(1)) : Optional.empty();
  }

  /**
   * @throws BackstayException {@code not-found} if the run has no pending question
   */
  public RecoverWorkflow.ApprovalRequest requirePendingApproval(String workflowId)
      throws BackstayException, IOException {
    return findPendingApprovalOfRun(workflowId)
        .orElseThrow(() ->
            ErrorCode.NOT_FOUND
                .exception("no recovery '%s' is waiting for approval".formatted(workflowId))
                .next("to see which recoveries are waiting: backstay run list --waiting"));
  }

  /**
   * Approves the question. Accepting the loss of the newest writes requires a direct operator
   * command; a run that replaces data requires a grant.
   */
  public ApprovalResult approve(RecoverWorkflow.ApprovalRequest approvalRequest)
      throws BackstayException, IOException, InterruptedException {
    acceptLoss(approvalRequest);
    approveRestore(approvalRequest);
    return new ApprovalResult(approvalRequest.volume(), true);
  }

  private void acceptLoss(RecoverWorkflow.ApprovalRequest approvalRequest)
      throws BackstayException, IOException, InterruptedException {
    String volume = approvalRequest.volume();
    if (approvalRequest.run().isEmpty()) {
      ServerRpc servers = connection.serverRpc();
      String storage = VolumeLookup.require(servers, volume).storage();
      servers.callExpectingSuccess(storage, new Command.AcceptLoss(volume));
    } else if (approvalRequest.run().equals(RecoverDqliteWorkflow.TYPE)) {
      Optional<TemporalRunClient.ActiveRun> run = recoveries().findOpenRecovery(volume);
      GrantScope exchange =
          new GrantScope(DqliteDirectorySwap.GRANT, approvalRequest.id(), Optional.empty());
      if (run.isPresent())
        new GrantIssuer(connection).issue(run.get(), volume, Optional.empty(), exchange);
    }
    recoveries().approve(approvalRequest);
  }

  /**
   * Approves the separate restore run, if any, which starts only if the question's facts still
   * hold.
   */
  private void approveRestore(RecoverWorkflow.ApprovalRequest approvalRequest)
      throws BackstayException, IOException, InterruptedException {
    if (!approvalRequest.run().equals(RestoreSourceWorkflow.TYPE)) return;
    String volume = approvalRequest.volume();
    String restore = "recover/%s/%s".formatted(volume, approvalRequest.run());
    for (int poll = 0; poll < POLLS_MAX; poll++) {
      Optional<TemporalRunClient.ActiveRun> run = connection.temporalRunClient().findOpen(restore);
      Optional<RunInput<?>> input = run.flatMap(TemporalRunClient.ActiveRun::input);
      if (input.isPresent()) {
        new GrantIssuer(connection).issue(run.get(), input.get());
        return;
      }
      if (recoveries().findOpenRecovery(volume).isEmpty()
          || recoveries().pendingRequest(volume).isPresent()) return;
      connection.env().sleep(POLL_INTERVAL);
    }
    throw ErrorCode.UNREACHABLE
        .exception("the recovery has not started the restore yet")
        .attempted("approve " + approvalRequest.finding())
        .next("once the restore has started: backstay run approve " + restore);
  }

  private RecoveryApprovalClient recoveries() throws UnreachableException {
    return new RecoveryApprovalClient(connection.temporalRunClient());
  }

  /** A running recovery. The finding and the loss are set only while a question is pending. */
  public record RecoverySummary(
      String volume, String id, Instant started, Optional<String> finding, Optional<String> loses) {
    static RecoverySummary of(RecoveryApprovalClient.OpenRecovery open) {
      return new RecoverySummary(
          open.row().volume().orElse(""),
          open.row().run().workflowId(),
          open.row().started(),
          open.pendingRequest().map(RecoverWorkflow.ApprovalRequest::finding),
          open.pendingRequest().map(RecoverWorkflow.ApprovalRequest::loses));
    }
  }

  /** An answer that the recovery has received. */
  public record ApprovalResult(String volume, boolean approved) {}
}

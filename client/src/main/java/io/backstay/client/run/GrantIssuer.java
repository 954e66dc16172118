package io.backstay.client.run;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.model.BackstayException;
import io.backstay.model.Grant;
import io.backstay.model.Names;
import io.backstay.model.PathPermission;
import io.backstay.model.SignedContent;
import io.backstay.model.VmRestoreRequest;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.ServerRpc;
import io.backstay.worker.TemporalRunClient;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.vm.RestoreVmWorkflow;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * Signs the operator's permission for a run that destroys data. The permission is sent to the
 * catalog rather than to Temporal, because many people can read Temporal's histories.
 */
public final class GrantIssuer {
  private static final int NONCE_BYTES = 16;

  private final ClientConnection connection;

  public GrantIssuer(ClientConnection connection) {
    this.connection = connection;
  }

  /** Whether the input names any paths for {@link #permitPaths} to permit. */
  public static boolean needsPathPermission(RunInput<?> input) {
    return !RunInputPaths.from(input).paths().isEmpty();
  }

  /** Lets the storage server use a run's paths for the volume, now and in later recoveries. */
  public void permitPaths(RunInput<?> input)
      throws BackstayException, IOException, InterruptedException {
    RunInputPaths named = RunInputPaths.from(input);
    if (named.paths().isEmpty()) return;
    List<String> places =
        named.qualifiedPaths(input.volume(), connection.serverRpc().fetchCatalog());
    if (!places.isEmpty()) permitPaths(input.volume(), places);
  }

  /**
   * @param places each as HOST:/absolute/path
   */
  public void permitPaths(String volume, List<String> places)
      throws BackstayException, IOException, InterruptedException {
    sendToCatalog(new Command.PermitPaths(signPathPermission(volume, places)));
  }

  /**
   * Signs permission for a restore to create files. The permission is passed with the run, so that
   * restores do not need the catalog.
   */
  public SignedContent signPathPermission(String volume, List<String> places) throws IOException {
    return connection.signer().sign(new PathPermission(connection.groupId(), volume, places));
  }

  /** Grants permission to this run only. */
  public void issue(TemporalRunClient.ActiveRun run, RunInput<?> input)
      throws BackstayException, IOException, InterruptedException {
    if (input instanceof ChangeDiskWorkflow.Input disk) {
      var scope =
          new GrantScope(
              disk.toWork().commandNameForGrant(), disk.path(), Optional.of(disk.archive()));
      issue(run, disk.volume(), Optional.empty(), scope);
      return;
    }
    if (input instanceof RestoreVmWorkflow.Input(VmRestoreRequest request, String _)) {
      var scope =
          new GrantScope(
              VmRestoreRequest.GRANT, Cbor.hash(request), Optional.of(request.storage()));
      issue(run, request.volume(), Optional.empty(), scope);
      return;
    }
    ServerRpc servers = connection.serverRpc();
    VolumeRecord record = VolumeLookup.require(servers, input.volume());
    Optional<Long> createdVersion =
        Names.isQuarantined(input.volume()) ? Optional.empty() : record.createdVersion();
    issue(
        run, input.volume(), createdVersion, GrantScope.of(input, record, servers.fetchCatalog()));
  }

  /**
   * @param createdVersion version of the volume's first catalog record; empty if no volume is
   *     destroyed
   */
  public void issue(
      TemporalRunClient.ActiveRun run,
      String volume,
      Optional<Long> createdVersion,
      GrantScope scope)
      throws BackstayException, IOException, InterruptedException {
    byte[] nonce = new byte[NONCE_BYTES];
    connection.env().random().nextBytes(nonce); // The nonce must be unique, but need not be secret.
    Grant grant =
        new Grant(
            connection.groupId(),
            run.originalRunId(),
            scope.command(),
            volume,
            createdVersion,
            scope.target(),
            scope.server(),
            connection.env().now().plus(Grant.VALID_FOR),
            HexFormat.of().formatHex(nonce));
    SignedContent signed = connection.signer().sign(grant);
    sendToCatalog(new Command.StoreGrant(signed));
  }

  private void sendToCatalog(Command command)
      throws BackstayException, IOException, InterruptedException {
    connection.serverRpc().callExpectingSuccess(ServerRpc.CATALOG, command);
  }
}

package io.backstay.client.run;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.model.Grant;
import io.backstay.model.MachineOrder;
import io.backstay.model.Names;
import io.backstay.model.PathPermission;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Servers;
import io.backstay.worker.Runs;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.vm.RestoreMachineWorkflow;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * Signs the operator's permission for a run that destroys data (rule U3). The permission is sent to
 * the catalog rather than to Temporal, because many people can read Temporal's histories.
 */
public final class Approval {
  private static final int NONCE_BYTES = 16;

  private final Connection connection;

  public Approval(Connection connection) {
    this.connection = connection;
  }

  /** Whether the input names any paths for {@link #permitPaths} to permit. */
  public static boolean namesPaths(RunInput<?> input) {
    return !NamedPaths.in(input).paths().isEmpty();
  }

  /**
   * Lets the storage server use a run's paths for the volume, now and in later recoveries (rule
   * U2).
   */
  public void permitPaths(RunInput<?> input)
      throws RefusedException, IOException, InterruptedException {
    NamedPaths named = NamedPaths.in(input);
    if (named.paths().isEmpty()) return;
    List<String> places = named.places(input.volume(), connection.servers().catalog());
    if (!places.isEmpty()) permitPaths(input.volume(), places);
  }

  /**
   * @param places each as NODE:/absolute/path
   */
  public void permitPaths(String volume, List<String> places)
      throws RefusedException, IOException, InterruptedException {
    tellCatalog(new Command.PermitPaths(sign(volume, places)));
  }

  /**
   * Signs permission for a restore to create files. The permission is passed with the run, so that
   * restores do not need the catalog.
   */
  public Signed sign(String volume, List<String> places) throws IOException {
    return connection.signer().sign(new PathPermission(connection.group(), volume, places));
  }

  /** Grants permission to this run only. */
  public void give(Runs.Open run, RunInput<?> input)
      throws RefusedException, IOException, InterruptedException {
    if (input instanceof ChangeDiskWorkflow.Input disk) {
      var scope = new GrantScope(disk.work().command(), disk.path(), Optional.of(disk.archive()));
      give(run, disk.volume(), Optional.empty(), scope);
      return;
    }
    if (input instanceof RestoreMachineWorkflow.Input(MachineOrder order, String _)) {
      var scope =
          new GrantScope(MachineOrder.GRANT, Cbor.hash(order), Optional.of(order.storage()));
      give(run, order.volume(), Optional.empty(), scope);
      return;
    }
    Servers servers = connection.servers();
    ProtectionRecord record = VolumeRecords.find(servers, input.volume());
    Optional<Long> born = Names.isSetAside(input.volume()) ? Optional.empty() : record.born();
    give(run, input.volume(), born, GrantScope.of(input, record, servers.catalog()));
  }

  /**
   * @param born version of the volume's first catalog record; empty if no volume is destroyed
   */
  public void give(Runs.Open run, String volume, Optional<Long> born, GrantScope scope)
      throws RefusedException, IOException, InterruptedException {
    byte[] nonce = new byte[NONCE_BYTES];
    connection
        .time()
        .random()
        .nextBytes(nonce); // The nonce must be unique, but need not be secret.
    Grant grant =
        new Grant(
            connection.group(),
            run.originalRunId(),
            scope.command(),
            volume,
            born,
            scope.target(),
            scope.server(),
            connection.time().now().plus(Grant.VALID_FOR),
            HexFormat.of().formatHex(nonce));
    Signed signed = connection.signer().sign(grant);
    tellCatalog(new Command.DepositGrant(signed));
  }

  private void tellCatalog(Command command)
      throws RefusedException, IOException, InterruptedException {
    connection.servers().tell(Servers.CATALOG, command);
  }
}

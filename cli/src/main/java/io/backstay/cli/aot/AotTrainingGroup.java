package io.backstay.cli.aot;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.BackstayException;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The servers used in the training run. Commands go to them directly, without workflows. */
final class AotTrainingGroup {
  private static final String RUN = "training";
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final int POLLS_MAX = 600;
  private static final Duration CALL_INTERVAL = Duration.ofMillis(20);
  private static final int CALLS_MAX = 1500;

  private final GroupConfigFile group;
  private final ServerRpc servers;
  private final Env env;

  AotTrainingGroup(GroupConfigFile group, ServerRpc servers, Env env) {
    this.group = group;
    this.servers = servers;
    this.env = env;
  }

  /** Waits for all servers, and adds them to the catalog. */
  void registerServers() throws IOException, InterruptedException, BackstayException {
    awaitServing(catalog());
    for (ServerRecord server : group.servers()) {
      call(catalog(), new Command.WriteServer(server, 0));
    }
    for (Role role : List.of(Role.STORAGE, Role.PROXY, Role.ARCHIVE))
      awaitServing(serverName(role));
  }

  private void awaitServing(String server) throws IOException, InterruptedException {
    for (int i = 1; ; i++) {
      try {
        servers.call(server, new Command.DescribeServer());
        return;
      } catch (UnreachableException e) {
        if (i == POLLS_MAX) throw e;
        env.sleep(POLL_INTERVAL);
      }
    }
  }

  String host() {
    return group.host();
  }

  private String catalog() {
    return group.firstHostCatalogNode().name();
  }

  String serverName(Role role) {
    return firstServer(role).name();
  }

  ServerRecord archive() {
    return firstServer(Role.ARCHIVE);
  }

  private ServerRecord firstServer(Role role) {
    return group.servers(role).getFirst();
  }

  /** Creates the volume at its storage and at the archive. Returns the epoch of its reservation. */
  long addVolume(VolumeRecord record) throws IOException, InterruptedException, BackstayException {
    String volume = record.volume();
    Command reserve =
        new Command.ReserveVolume(
            volume, OperationKind.ADD_VOLUME, RUN + volume, RUN + volume, RUN, Optional.empty());
    if (!(call(catalog(), reserve) instanceof Reply.Reserved reserved)) {
      throw new IOException("%s cannot be reserved in the training run".formatted(volume));
    }
    long epoch = reserved.reservation().epoch();
    if (!(call(catalog(), new Command.WriteVolumeRecord(epoch, record))
        instanceof Reply.SignedVolumeRecord signed)) {
      throw new IOException(
          "the record of %s was not signed in the training run".formatted(volume));
    }
    for (String server : List.of(record.storage(), record.primary())) {
      execute(server, volume, "add-" + server, epoch, new Work.AddVolume(signed.record()));
    }
    return epoch;
  }

  void execute(String server, String volume, String step, long epoch, Work work)
      throws IOException, InterruptedException, BackstayException {
    String operation = RUN + volume + "/" + step;
    Reply reply = call(server, new Command.StartOperation(operation, volume, epoch, work));
    for (int i = 0;
        i < CALLS_MAX && reply instanceof Reply.Operation found && found.report().isRunning();
        i++) {
      env.sleep(CALL_INTERVAL);
      reply = call(server, new Command.WatchOperation(operation, volume));
    }
    if (!(reply instanceof Reply.Operation over)
        || over.report().state() != OperationReport.State.DONE) {
      throw new IOException(
          "the training run's %s at %s ended with %s".formatted(step, server, reply.description()));
    }
  }

  /** Waits until the archive can restore the given gid. */
  void awaitPoint(String volume, long gid)
      throws IOException, InterruptedException, BackstayException {
    for (int i = 0; i < POLLS_MAX; i++) {
      Reply reply = call(archive().name(), new Command.ListPoints(volume, gid, 1));
      if (reply instanceof Reply.Points found && !found.points().isEmpty()) return;
      env.sleep(POLL_INTERVAL);
    }
    throw new IOException("gid %d of %s did not become restorable".formatted(gid, volume));
  }

  Reply call(String server, Command command)
      throws IOException, InterruptedException, BackstayException {
    return servers.query(server, command, Reply.class);
  }
}

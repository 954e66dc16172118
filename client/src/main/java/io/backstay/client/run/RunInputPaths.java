package io.backstay.client.run;

import io.backstay.model.PathPermission;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * All paths named in a run's input: a volume's data and log, a restore target, a replica seed, or
 * the nodes of a dqlite cluster. Servers use them only with an operator's permission.
 *
 * @param server the server that uses them; empty for the volume's storage
 * @param paths each path includes its host, if the input specifies one
 */
record RunInputPaths(Optional<String> server, List<HostPath> paths) {
  static RunInputPaths from(RunInput<?> input) {
    return switch (input) {
      case AddVolumeWorkflow.Input add -> {
        Optional<HostPath> device =
            Optional.ofNullable(add.device()).map(text -> HostPath.parse("device", text));
        Stream<HostPath> log =
            Stream.ofNullable(add.log())
                .map(path -> new HostPath(device.flatMap(HostPath::host), path));
        yield new RunInputPaths(
            Optional.ofNullable(add.storage()), Stream.concat(device.stream(), log).toList());
      }
      case ChangeStandbyWorkflow.Input change -> of(change.storage(), change.device());
      case SetVolumeWorkflow.Input set -> of(null, set.device());
      // Any other restore needs no permission here: its input carries the operator's signature.
      case RestoreWorkflow.Input restore when !restore.overwrite() && restore.grant() == null ->
          of(null, restore.to());
      case ReplicateWorkflow.Input replicate -> of(replicate.to(), replicate.seed());
      case RecoverDqliteWorkflow.Input recover ->
          new RunInputPaths(
              Optional.empty(),
              recover.nodeSpecs().stream()
                  .map(node -> new HostPath(node.host(), node.path()))
                  .toList());
      default -> of(null, null);
    };
  }

  private static RunInputPaths of(String server, String path) {
    return new RunInputPaths(
        Optional.ofNullable(server),
        Stream.ofNullable(path).map(text -> HostPath.parse("path", text)).toList());
  }

  /** The paths, formatted for a permission. Omits paths whose host cannot be determined. */
  List<String> qualifiedPaths(String volume, CatalogView group) {
    Optional<String> user =
        server.or(
            () -> Optional.ofNullable(group.volumes().get(volume)).map(VolumeRecord::storage));
    Set<String> hosts =
        group.servers(Role.STORAGE).stream().map(ServerRecord::host).collect(Collectors.toSet());
    Optional<String> usual =
        user.flatMap(group::findServer)
            .map(ServerRecord::host)
            .or(() -> hosts.stream().findFirst().filter(_ -> hosts.size() == 1));
    return paths.stream()
        .flatMap(path ->
            path.host().or(() -> usual).stream()
                .map(name -> PathPermission.formatHostPath(name, path.path())))
        .toList();
  }
}

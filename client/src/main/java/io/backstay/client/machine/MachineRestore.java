package io.backstay.client.machine;

import io.backstay.client.connection.Connection;
import io.backstay.client.run.RunClient;
import io.backstay.model.MachineAccess;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.worker.Runs;
import io.backstay.workflow.core.Grants;
import io.backstay.workflow.vm.RestoreMachineWorkflow;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A request to restore a virtual machine.
 *
 * @param vm name or UUID; the VM need not exist any more
 * @param newName name for a copy; empty for the VM itself
 * @param inPlace whether the VM's present disks may be replaced
 * @param on the host; empty for the VM's own
 * @param lost the VM's own host, if it is lost. Without this, a VM that may still be running is
 *     restored on another host as a copy
 * @see MachineOrder the other fields
 */
public record MachineRestore(
    String vm,
    Optional<String> newName,
    boolean inPlace,
    Optional<String> on,
    Optional<String> lost,
    Optional<Instant> at,
    Optional<String> archive,
    Optional<String> directory,
    boolean start,
    List<String> without,
    Optional<String> format,
    Map<String, String> devices) {
  public MachineRestore {
    newName.ifPresent(name -> Names.requireNew("VM", name));
    if (newName.isPresent() && inPlace)
      throw new IllegalArgumentException("use either --as or --in-place");
    if (newName.isEmpty() && !inPlace && on.isEmpty())
      throw new IllegalArgumentException(
          "say where the VM goes: --as NAME for a copy, --in-place, or --host HOST for another host");
    if (lost.isPresent() && (on.isEmpty() || on.equals(lost)))
      throw new IllegalArgumentException("--lost needs --host with another host");
  }

  /**
   * A restore that is ready to start.
   *
   * @param preview empty if the same restore is already running, in which case starting attaches
   * @param whyCopy why the VM gets a new identity although none was asked for
   * @param replaces the unresponsive host of an earlier restore of this VM, whose run must be
   *     terminated first
   */
  public record Prepared(
      RestoreMachineWorkflow.Input input,
      String host,
      Optional<MachinePreview> preview,
      Optional<String> whyCopy,
      Optional<String> replaces) {}

  Prepared prepare(Connection connection)
      throws RefusedException, IOException, InterruptedException {
    CatalogView view = connection.servers().catalog();
    Hosts.storages(view, on);
    List<ServerRecord> living =
        view.servers(Role.STORAGE).stream()
            .filter(one -> !lost.equals(Optional.of(one.node())))
            .toList();
    Hosts hosts = Hosts.ask(connection, view, living);
    MachineVolumes volumes = new BackedUpNames(connection, hosts, lost).find(vm);
    String home = hosts.host(volumes.storage());
    ServerRecord storage = storage(hosts, volumes);
    MachineOrder original = order(volumes, storage, newName);
    String copyName = Names.shortened(volumes.prefix() + "-copy", Names.CHARACTERS_MAX);
    MachineOrder copy = order(volumes, storage, Optional.of(copyName));
    boolean mayBeCopy = newName.isEmpty() && !inPlace && lost.isEmpty();
    new RunClient(connection).requireAvailable();
    Optional<String> replaces =
        open(connection, original)
            .map(earlier -> earlier.order().storage())
            .filter(server -> lost.isPresent() && !hosts.heard().containsKey(server))
            .map(hosts::host);
    for (MachineOrder order : mayBeCopy ? List.of(original, copy) : List.of(original)) {
      Optional<RestoreMachineWorkflow.Input> running =
          replaces.isPresent() ? Optional.empty() : running(connection, order);
      if (running.isPresent())
        return new Prepared(
            running.get(), storage.node(), Optional.empty(), Optional.empty(), Optional.empty());
    }
    if (lost.filter(host -> !host.equals(home) && view.server(volumes.storage()).isPresent())
        .isPresent())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BAD_INPUT, "%s is on %s, not on %s".formatted(vm, home, lost.get()))
              .next("it may have been restored already; see: backstay vm list"));
    Optional<String> whyCopy =
        Optional.of(whyCopy(hosts, volumes))
            .filter(_ -> mayBeCopy && !storage.node().equals(home) && !hosts.confirmsOff(volumes));
    MachineOrder order = whyCopy.isPresent() ? copy : original;
    Signed access =
        connection
            .signer()
            .sign(
                new MachineAccess(
                    connection.group(),
                    Names.MACHINE + volumes.prefix(),
                    Optional.of(storage.name())));
    MachinePreview preview =
        connection
            .servers()
            .ask(
                storage.name(),
                new MachineCommand.PreviewMachine(order, access),
                Reply.MachinePlanned.class)
            .preview();
    if (preview.former().isPresent()) requireMeant(preview);
    var input =
        new RestoreMachineWorkflow.Input(
            order.copy().approved(preview.hostResources()).build(), Grants.encode(access));
    return new Prepared(input, storage.node(), Optional.of(preview), whyCopy, replaces);
  }

  private ServerRecord storage(Hosts hosts, MachineVolumes volumes) throws RefusedException {
    String home = hosts.host(volumes.storage());
    String host = on.map(hosts::host).orElse(home);
    Optional<ServerRecord> storage =
        host.equals(home)
            ? hosts.view().server(volumes.storage())
            : Optional.of(Hosts.storages(hosts.view(), Optional.of(host)).getFirst());
    if (storage.isPresent() && hosts.heard().containsKey(storage.get().name()))
      return storage.get();
    throw new RefusedException(
        Refusal.of(
                RefusalCode.UNREACHABLE,
                "the storage server on %s does not respond".formatted(host))
            .attempted("restore " + vm)
            .next(
                host.equals(home)
                    ? "if that host is lost, start the VM on another one: backstay vm restore %s --host HOST --lost %s --start"
                        .formatted(vm, home)
                    : "see: backstay doctor"));
  }

  private MachineOrder order(MachineVolumes volumes, ServerRecord storage, Optional<String> name) {
    return MachineOrder.builder()
        .volume(volumes.definition().volume())
        .storage(storage.name())
        .purpose(name.isPresent() ? MachineOrder.Purpose.COPY : MachineOrder.Purpose.ORIGINAL)
        .name(name)
        .at(at)
        .archive(archive)
        .directory(directory)
        .start(start)
        .lost(lost)
        .without(without)
        .format(format)
        .devices(devices)
        .build();
  }

  /** The input of the open run that has this order's workflow id. */
  private static Optional<RestoreMachineWorkflow.Input> open(
      Connection connection, MachineOrder order) throws IOException {
    return connection
        .runs()
        .open(new RestoreMachineWorkflow.Input(order, null).workflowId())
        .flatMap(Runs.Open::input)
        .filter(RestoreMachineWorkflow.Input.class::isInstance)
        .map(RestoreMachineWorkflow.Input.class::cast);
  }

  /** The input of an open run for the same order, such as one whose command was killed. */
  private static Optional<RestoreMachineWorkflow.Input> running(
      Connection connection, MachineOrder order)
      throws RefusedException, IOException, InterruptedException {
    RestoreMachineWorkflow.Input input = open(connection, order).orElse(null);
    if (input == null) return Optional.empty();
    String id = input.workflowId();
    // Attaching renews the grant. Anybody with access to Temporal could have started the run, so
    // approvals in its input are accepted only if an operator's grant is already there.
    boolean isSame = input.order().copy().approved(List.of()).build().equals(order);
    if (isSame && (input.order().approved().isEmpty() || isGranted(connection, id)))
      return Optional.of(input);
    throw new RefusedException(
        Refusal.of(RefusalCode.ALREADY_RUNNING, "another restore of this VM is in progress")
            .found(input.summary())
            .next(
                "wait for it (backstay run wait %1$s) or cancel it (backstay run cancel %1$s)"
                    .formatted(id)));
  }

  private static boolean isGranted(Connection connection, String id)
      throws RefusedException, IOException, InterruptedException {
    Optional<Runs.Open> open = connection.runs().open(id);
    return open.isPresent()
        && connection
            .servers()
            .ask(
                Servers.CATALOG,
                new Command.FindGrant(open.get().originalRunId()),
                Reply.Granted.class)
            .grant()
            .isPresent();
  }

  private String whyCopy(Hosts hosts, MachineVolumes volumes) {
    String home = hosts.host(volumes.storage());
    return hosts.silent().containsKey(volumes.storage())
        ? "%1$s cannot confirm that %2$s is off. If %1$s is lost, use --lost %1$s to keep the VM's identity"
            .formatted(home, vm)
        : "%s is running on %s. To move it with its identity, shut it down first"
            .formatted(vm, home);
  }

  /** The disks of an existing VM are replaced only if the operator clearly means that VM. */
  private void requireMeant(MachinePreview preview) throws RefusedException {
    if (!vm.equals(preview.vm()) && !vm.equals(preview.uuid()))
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the virtual machine has another name")
              .attempted("restore %s in place".formatted(vm))
              .found("it is now named " + preview.vm())
              .next(
                  "to restore that VM: backstay vm restore %s --in-place"
                      .formatted(preview.uuid())));
    if (!inPlace)
      throw new RefusedException(
          Refusal.of(RefusalCode.ALREADY_EXISTS, "%s already exists on that host".formatted(vm))
              .next("add --in-place to replace its disks, or --as NAME for a copy"));
  }
}

package io.backstay.client.vm;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.run.RunClient;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VmBackupReadPermission;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.model.VmVolumes;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.GrantCodec;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.VmCommand;
import io.backstay.worker.TemporalRunClient;
import io.backstay.workflow.vm.RestoreVmWorkflow;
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
 * @param lostHost the VM's own host, if it is lost. Without this, a VM that may still be running is
 *     restored on another host as a copy
 * @see VmRestoreRequest the other fields
 */
public record VmRestoreOptions(
    String vm,
    Optional<String> newName,
    boolean inPlace,
    Optional<String> on,
    Optional<String> lostHost,
    Optional<Instant> at,
    Optional<String> archive,
    Optional<String> directory,
    boolean start,
    List<String> without,
    Optional<String> format,
    Map<String, String> devices) {
  public VmRestoreOptions {
    newName.ifPresent(name -> Names.requireValidUnquarantined("VM", name));
    if (newName.isPresent() && inPlace)
      throw new IllegalArgumentException("use either --as or --in-place");
    if (newName.isEmpty() && !inPlace && on.isEmpty())
      throw new IllegalArgumentException(
          "say where the VM goes: --as NAME for a copy, --in-place, or --host HOST for another host");
    if (lostHost.isPresent() && (on.isEmpty() || on.equals(lostHost)))
      throw new IllegalArgumentException("--lost needs --host with another host");
  }

  /**
   * A restore that is ready to start.
   *
   * @param preview empty if the same restore is already running, in which case starting attaches
   * @param copyReason why the VM gets a new identity although none was asked for
   * @param replaces the unresponsive host of an earlier restore of this VM, whose run must be
   *     terminated first
   */
  public record PreparedRestore(
      RestoreVmWorkflow.Input input,
      String host,
      Optional<VmRestorePreview> preview,
      Optional<String> copyReason,
      Optional<String> replaces) {}

  PreparedRestore prepare(ClientConnection connection)
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = connection.serverRpc().fetchCatalog();
    GroupVmInventory.storages(view, on);
    List<ServerRecord> living =
        view.servers(Role.STORAGE).stream()
            .filter(server -> !lostHost.equals(Optional.of(server.host())))
            .toList();
    GroupVmInventory vmInventory = GroupVmInventory.query(connection, view, living);
    VmVolumes volumes = new VmNameResolver(connection, vmInventory, lostHost).resolveVolumes(vm);
    String home = vmInventory.host(volumes.storageServer());
    ServerRecord storage = storage(vmInventory, volumes);
    VmRestoreRequest original = newRequest(volumes, storage, newName);
    String copyName = Names.shortenWithChecksum(volumes.prefix() + "-copy", Names.CHARACTERS_MAX);
    VmRestoreRequest copy = newRequest(volumes, storage, Optional.of(copyName));
    boolean mayBeCopy = newName.isEmpty() && !inPlace && lostHost.isEmpty();
    new RunClient(connection).requireCanStartRuns();
    Optional<String> replaces =
        open(connection, original)
            .map(earlier -> earlier.request().storage())
            .filter(server -> lostHost.isPresent() && !vmInventory.replies().containsKey(server))
            .map(vmInventory::host);
    for (VmRestoreRequest request : mayBeCopy ? List.of(original, copy) : List.of(original)) {
      Optional<RestoreVmWorkflow.Input> running =
          replaces.isPresent() ? Optional.empty() : running(connection, request);
      if (running.isPresent())
        return new PreparedRestore(
            running.get(), storage.host(), Optional.empty(), Optional.empty(), Optional.empty());
    }
    if (lostHost
        .filter(host -> !host.equals(home) && view.findServer(volumes.storageServer()).isPresent())
        .isPresent())
      throw ErrorCode.BAD_INPUT
          .exception("%s is on %s, not on %s".formatted(vm, home, lostHost.get()))
          .next("it may have been restored already; see: backstay vm list");
    Optional<String> copyReason =
        Optional.of(copyReason(vmInventory, volumes))
            .filter(_ ->
                mayBeCopy && !storage.host().equals(home) && !vmInventory.isConfirmedOff(volumes));
    VmRestoreRequest request = copyReason.isPresent() ? copy : original;
    SignedContent access =
        connection
            .signer()
            .sign(
                new VmBackupReadPermission(
                    connection.groupId(),
                    Names.VM + volumes.prefix(),
                    Optional.of(storage.name())));
    VmRestorePreview preview =
        connection
            .serverRpc()
            .query(
                storage.name(),
                new VmCommand.PreviewVmRestore(request, access),
                Reply.VmRestorePlanned.class)
            .preview();
    if (preview.former().isPresent()) requireUnambiguous(preview);
    var input =
        new RestoreVmWorkflow.Input(
            request.toBuilder().approved(preview.hostResources()).build(),
            GrantCodec.encode(access));
    return new PreparedRestore(input, storage.host(), Optional.of(preview), copyReason, replaces);
  }

  private ServerRecord storage(GroupVmInventory vmInventory, VmVolumes volumes)
      throws BackstayException {
    String home = vmInventory.host(volumes.storageServer());
    String host = on.map(vmInventory::host).orElse(home);
    Optional<ServerRecord> storage =
        host.equals(home)
            ? vmInventory.view().findServer(volumes.storageServer())
            : Optional.of(
                GroupVmInventory.storages(vmInventory.view(), Optional.of(host)).getFirst());
    if (storage.isPresent() && vmInventory.replies().containsKey(storage.get().name()))
      return storage.get();
    throw ErrorCode.UNREACHABLE
        .exception("the storage server on %s does not respond".formatted(host))
        .attempted("restore " + vm)
        .next(
            host.equals(home)
                ? "if that host is lost, start the VM on another one: backstay vm restore %s --host HOST --lost %s --start"
                    .formatted(vm, home)
                : "see: backstay doctor");
  }

  private VmRestoreRequest newRequest(
      VmVolumes volumes, ServerRecord storage, Optional<String> name) {
    return VmRestoreRequest.builder()
        .volume(volumes.definition().volume())
        .storage(storage.name())
        .purpose(
            name.isPresent() ? VmRestoreRequest.Purpose.COPY : VmRestoreRequest.Purpose.ORIGINAL)
        .name(name)
        .at(at)
        .archive(archive)
        .directory(directory)
        .start(start)
        .lost(lostHost)
        .without(without)
        .format(format)
        .devices(devices)
        .build();
  }

  /** The input of the open run that has this order's workflow id. */
  private static Optional<RestoreVmWorkflow.Input> open(
      ClientConnection connection, VmRestoreRequest request) throws IOException {
    return connection
        .temporalRunClient()
        .findOpen(new RestoreVmWorkflow.Input(request, null).workflowId())
        .flatMap(TemporalRunClient.ActiveRun::input)
        .filter(RestoreVmWorkflow.Input.class::isInstance)
        .map(RestoreVmWorkflow.Input.class::cast);
  }

  /** The input of an open run for the same order, such as one whose command was killed. */
  private static Optional<RestoreVmWorkflow.Input> running(
      ClientConnection connection, VmRestoreRequest request)
      throws BackstayException, IOException, InterruptedException {
    RestoreVmWorkflow.Input input = open(connection, request).orElse(null);
    if (input == null) return Optional.empty();
    String id = input.workflowId();
    // Attaching renews the grant. Anybody with access to Temporal could have started the run, so
    // approvals in its input are accepted only if an operator's grant is already there.
    boolean isSame = input.request().toBuilder().approved(List.of()).build().equals(request);
    if (isSame && (input.request().approved().isEmpty() || isGranted(connection, id)))
      return Optional.of(input);
    throw ErrorCode.ALREADY_RUNNING
        .exception("another restore of this VM is in progress")
        .found(input.summary())
        .next(
            "wait for it (backstay run wait %1$s) or cancel it (backstay run cancel %1$s)"
                .formatted(id));
  }

  private static boolean isGranted(ClientConnection connection, String id)
      throws BackstayException, IOException, InterruptedException {
    Optional<TemporalRunClient.ActiveRun> open = connection.temporalRunClient().findOpen(id);
    return open.isPresent()
        && connection
            .serverRpc()
            .query(
                ServerRpc.CATALOG,
                new Command.FindGrant(open.get().originalRunId()),
                Reply.GrantLookup.class)
            .grant()
            .isPresent();
  }

  private String copyReason(GroupVmInventory vmInventory, VmVolumes volumes) {
    String home = vmInventory.host(volumes.storageServer());
    return vmInventory.errors().containsKey(volumes.storageServer())
        ? "%1$s cannot confirm that %2$s is off. If %1$s is lost, use --lost %1$s to keep the VM's identity"
            .formatted(home, vm)
        : "%s is running on %s. To move it with its identity, shut it down first"
            .formatted(vm, home);
  }

  /** The disks of an existing VM are replaced only if the operator clearly means that VM. */
  private void requireUnambiguous(VmRestorePreview preview) throws BackstayException {
    if (!vm.equals(preview.vm()) && !vm.equals(preview.uuid()))
      throw ErrorCode.WRONG_STATE
          .exception("the virtual machine has another name")
          .attempted("restore %s in place".formatted(vm))
          .found("it is now named " + preview.vm())
          .next("to restore that VM: backstay vm restore %s --in-place".formatted(preview.uuid()));
    if (!inPlace)
      throw ErrorCode.ALREADY_EXISTS
          .exception("%s already exists on that host".formatted(vm))
          .next("add --in-place to replace its disks, or --as NAME for a copy");
  }
}

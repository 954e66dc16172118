package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.Command;
import io.backstay.wire.ComputeRangeHashes;
import io.backstay.wire.ComputeSourceHashes;
import io.backstay.wire.FindNewestCut;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.PoolCommand;
import io.backstay.wire.ReadBlocksForHeal;
import io.backstay.wire.SampleLastArchivedWrites;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.VmCommand;
import java.io.IOException;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * Decides who may send which command. The role in the peer's certificate must allow the command.
 * Storage servers, proxies and archives may query only the volumes assigned to them.
 */
public final class CommandAuthoriser {
  /** Listed explicitly, so that a new role inherits no rights. */
  private static final Set<Role> MEMBERS =
      EnumSet.of(Role.CATALOG, Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.WORKER, Role.OPERATOR);

  /** A gateway faces the network, so it may send only what the console needs. */
  private static final Set<Role> VIEWERS = with(MEMBERS, Role.GATEWAY);

  private static final Set<Role> OPERATOR = EnumSet.of(Role.OPERATOR);

  private static final Set<Command.ListOperations.Filter> OPEN_LISTS =
      EnumSet.of(Command.ListOperations.Filter.RUNNING, Command.ListOperations.Filter.LAST_PROOFS);

  /** Anybody with access to Temporal can control a worker, so a worker's rights are limited. */
  private static final Set<Role> RUNS = EnumSet.of(Role.OPERATOR, Role.WORKER);

  private final ServerRpc servers;
  private final Function<String, Optional<VolumeRecord>> recordLookup;

  /**
   * @param recordLookup looks up this server's record of a volume
   */
  public CommandAuthoriser(
      ServerRpc servers, Function<String, Optional<VolumeRecord>> recordLookup) {
    this.servers = servers;
    this.recordLookup = recordLookup;
  }

  /**
   * @throws BackstayException {@code not-authorised}
   */
  public void authorise(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    requireRole(peer, command);
    if (command instanceof Command.BetweenServers about)
      requireAssignedToVolume(peer, about.volume());
    if (peer.role() == Role.GATEWAY && command instanceof Command.ExamineDevice examine)
      requireSource(examine.path());
  }

  /** Keeps a compromised gateway from exploring the host's file system. */
  private void requireSource(String path)
      throws BackstayException, IOException, InterruptedException {
    if (servers.fetchCatalog().volumes().values().stream()
        .noneMatch(record -> record.device().equals(path)))
      throw ErrorCode.NOT_AUTHORISED.exception("a gateway may examine only the source of a volume");
  }

  /**
   * The content of a point is for operators, and for gateways with a token, which the caller must
   * check. An archive also accepts its own certificate, which commands on its host use: whoever has
   * that key can read the archive's files anyway.
   */
  public static void requirePointReadAccess(Peer peer, Message.OpenFiles open, String archive)
      throws BackstayException {
    if (peer.role() == Role.OPERATOR
        || peer.role() == Role.GATEWAY && open.token().isPresent()
        || peer.role() == Role.ARCHIVE && peer.name().equals(archive)) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("reading a restore point requires an operator key or an access token")
        .attempted("read gid %d of %s".formatted(open.gid(), open.volume()))
        .found("the request came from the %s %s".formatted(peer.role().externalName(), peer.name()))
        .next(
            "run the command on the group's first host, on an operator's host, or on the host of "
                + archive);
  }

  /** The first check of {@link #authorise}, for commands that are not about a volume. */
  public static void requireRole(Peer peer, Command command) throws BackstayException {
    PeerRoleAuthoriser.require(peer, command.getClass().getSimpleName(), allowedRoles(command));
  }

  private static Set<Role> allowedRoles(Command command) {
    return switch (command) {
      // queries that reveal no secrets
      case Command.Unknown _,
          Command.DescribeServer _,
          Command.DescribeWorker _,
          Command.ListVolumes _,
          Command.ReadCatalog _,
          Command.DescribeCatalogNode _,
          Command.ListSchedules _ ->
          VIEWERS;
      case Command.RaftCall _ -> EnumSet.of(Role.CATALOG);
      case Command.ListExports _,
          Command.ListAuditEntries _,
          Command.CheckResumeAllowed _,
          Command.CheckDestroyAllowed _ ->
          MEMBERS;

      // 'doctor' on a joined host needs these lists to find blocked runs and overdue verifications.
      case Command.ListOperations list when OPEN_LISTS.contains(list.filter()) -> VIEWERS;
      // needed to diagnose a lost source
      case Command.FindDefaultPaths _, Command.QueryPaths _, Command.ExamineDevice _ ->
          with(RUNS, Role.GATEWAY);
      // the console; a gateway must present a token that an operator signed
      case Command.RegisterToken _, Command.SignOut _ -> EnumSet.of(Role.OPERATOR, Role.GATEWAY);
      case Command.ListTokens _, Command.RevokeTokens _, Command.PrepareLogin _ -> OPERATOR;
      case Command.ForConsole _ -> EnumSet.of(Role.GATEWAY);
      case Command.ReportHost _ -> VIEWERS;
      case Command.SummarizePoints _, Command.OutlinePointCoverage _ ->
          with(OPERATOR, Role.GATEWAY);
      // commands for runs
      case Command.ForVolumeServers _,
          Command.ExamineRestoreTarget _,
          Command.FindRestoreRoot _,
          Command.TakeSnapshot _,
          ComputeRangeHashes _,
          Command.Kick _,
          PoolCommand.RepairPool _,
          BucketCommand.StartBucketContentCheck _,
          BucketCommand.PreviewBucketRetention _,
          Command.PreviewRetention _,
          Command.PreviewPointRemoval _,
          Command.ReserveVolume _,
          Command.ReleaseReservation _,
          Command.EndRun _,
          Command.RecordRun _,
          Command.CancelRun _,
          Command.RemoveRun _,
          Command.ListOpenRuns _,
          Command.QueueCancel _,
          Command.FindGrant _,
          Command.RevokeDqliteRecoveryPaths _,
          Command.WriteVolumeRecord _,
          Command.RemoveVolumeRecord _,
          Command.AdoptVolume _,
          Command.WriteSchedule _,
          Command.RemoveSchedule _ ->
          RUNS;

      // virtual machines; the receiver also checks the operator's signatures
      case VmCommand.ListVms list -> list.fresh() ? MEMBERS : VIEWERS;
      case VmCommand.ListCaptures _ -> VIEWERS;
      case VmCommand.IncludeVm _,
          VmCommand.CheckCapture _,
          VmCommand.PauseBackups _,
          VmCommand.ExcludeVm _,
          VmCommand.PreviewVmRestore _ ->
          OPERATOR;
      case Command.ForVms _ -> RUNS;
      case Command.ForVmRestoreRead _ -> EnumSet.of(Role.STORAGE);
      // Commands on a joined host use a server's certificate. This only applies local settings.
      case Command.AttachVolume _ -> MEMBERS;
      case Command.ForDqliteRecovery _, Command.ForMultiVolumeSnapshot _ -> EnumSet.of(Role.WORKER);
      case Command.CloneDetectionHeartbeat _ ->
          EnumSet.of(Role.CATALOG, Role.STORAGE, Role.PROXY, Role.ARCHIVE);

      // operators only: commands that disconnect clients, keep or discard data, or permit such
      // actions
      case Command.StopVolume _,
          Command.StartVolume _,
          Command.ResetVolumeLog _,
          Command.AcceptLoss _,
          Command.SetMergeProtection _,
          Command.UndeletePoint _,
          BucketCommand.FindEncryptionKeyIds _,
          BucketCommand.ProbeAndClaimBucket _,
          BucketCommand.ConfigureBuckets _,
          PoolCommand.InitDisk _,
          PoolCommand.ListPoolFiles _,
          Command.OpenExport _,
          Command.CloseExport _,
          Command.Rejoin _,
          Command.PermitPaths _,
          Command.RemoveHost _,
          Command.WriteServer _,
          Command.RemoveServer _,
          Command.ChangeCatalogNodes _,
          Command.SetActiveTemporalHost _,
          Command.OfferInvitation _,
          Command.RenewCertificate _,
          Command.AddAuditEntry _,
          Command.ChangeOperators _,
          Command.StoreRecoveryKit _,
          Command.ReadCatalogCopy _,
          Command.StoreGrant _ ->
          OPERATOR;

      // also allowed for other servers of the same volume
      case Command.ListPoints _ -> VIEWERS;
      // Each listing costs money at the store, so servers may not ask for it.
      case BucketCommand.ListBucketPoints _ -> RUNS;
      // A proxy takes a hold on the point where another archive will resume. An archive
      // takes a hold on the point it uses to heal its own data.
      case Command.TakeHold _ -> EnumSet.of(Role.OPERATOR, Role.WORKER, Role.PROXY, Role.ARCHIVE);
      case Command.ReleaseHold _ -> EnumSet.of(Role.OPERATOR, Role.WORKER, Role.ARCHIVE);
      case Command.NegotiateLogSession _, SampleLastArchivedWrites _, FindNewestCut _ ->
          EnumSet.of(Role.STORAGE);
      case ComputeSourceHashes _, ReadBlocksForHeal _ -> EnumSet.of(Role.ARCHIVE);
    };
  }

  /**
   * Checks that the peer is involved with the volume. The check passes for an unknown volume,
   * because a reply about it reveals nothing.
   *
   * @throws BackstayException {@code not-authorised} if the peer is an unrelated server
   */
  public void requireAssignedToVolume(Peer peer, String volume)
      throws BackstayException, IOException, InterruptedException {
    Optional<VolumeRecord> here = recordLookup.apply(volume);
    if (here.isEmpty() || isAssigned(here.get(), peer)) return;
    // The peer may have received a newer record before this server did.
    Optional<VolumeRecord> newest =
        Optional.ofNullable(servers.fetchCatalog().volumes().get(volume));
    if (newest.filter(record -> isAssigned(record, peer)).isPresent()) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("the requesting server is not assigned to the volume")
        .attempted("ask about " + volume)
        .next("run the command as an operator on the group's first host")
        .found(
            "the volume record lists %s, %s and %s, but not %s"
                .formatted(
                    here.get().storages(),
                    here.get().shipping().map(ShippingSettings::allProxies).orElse(List.of()),
                    here.get().allArchives(),
                    peer.name()));
  }

  private static boolean isAssigned(VolumeRecord record, Peer peer) {
    return switch (peer.role()) {
      case STORAGE -> record.storages().contains(peer.name());
      case PROXY ->
          record
              .shipping()
              .map(ShippingSettings::allProxies)
              .orElse(List.of())
              .contains(peer.name());
      case ARCHIVE -> record.allArchives().contains(peer.name());
      case CATALOG, WORKER, GATEWAY, OPERATOR -> true;
      case CLIENT -> false;
    };
  }

  private static Set<Role> with(Set<Role> roles, Role another) {
    Set<Role> all = EnumSet.copyOf(roles);
    all.add(another);
    return all;
  }
}

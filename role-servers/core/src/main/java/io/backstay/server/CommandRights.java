package io.backstay.server;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Shipping;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.Command;
import io.backstay.wire.FindLastWrites;
import io.backstay.wire.FindNewestCut;
import io.backstay.wire.HashRanges;
import io.backstay.wire.HashSource;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.PoolCommand;
import io.backstay.wire.ReadBlocks;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * Decides who may send which command (rules K5, U9). The role in the peer's certificate must allow
 * the command. Storage servers, proxies and archives may query only the volumes assigned to them.
 *
 * @param known looks up this server's record of a volume
 */
public record CommandRights(Servers servers, Function<String, Optional<ProtectionRecord>> known) {
  /** Listed explicitly, so that a new role inherits no rights. */
  private static final Set<Role> MEMBERS =
      EnumSet.of(Role.CATALOG, Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.WORKER, Role.OPERATOR);

  /** A gateway faces the network, so it may send only what the console needs (rule W1). */
  private static final Set<Role> VIEWERS = with(MEMBERS, Role.GATEWAY);

  private static final Set<Role> OPERATOR = EnumSet.of(Role.OPERATOR);

  private static final Set<Command.ListOperations.Which> OPEN_LISTS =
      EnumSet.of(Command.ListOperations.Which.RUNNING, Command.ListOperations.Which.LAST_PROOFS);

  /** Anybody with access to Temporal can control a worker, so a worker's rights are limited. */
  private static final Set<Role> RUNS = EnumSet.of(Role.OPERATOR, Role.WORKER);

  /**
   * @throws RefusedException {@code not-authorised}
   */
  public void require(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    requireRole(peer, command);
    if (command instanceof Command.BetweenServers about) requireNamed(peer, about.volume());
    if (peer.role() == Role.GATEWAY && command instanceof Command.ExamineDevice examine)
      requireSource(examine.path());
  }

  /** Keeps a compromised gateway from exploring the host's file system. */
  private void requireSource(String path)
      throws RefusedException, IOException, InterruptedException {
    if (servers.catalog().volumes().values().stream().noneMatch(one -> one.device().equals(path)))
      throw new RefusedException(
          RefusalCode.NOT_AUTHORISED, "a gateway may examine only the source of a volume");
  }

  /**
   * The content of a point is for operators, and for gateways with a pass, which the caller must
   * check (rule W12). An archive also accepts its own certificate, which commands on its host use:
   * whoever has that key can read the archive's files anyway.
   */
  public static void requireReader(Peer peer, Message.OpenFiles open, String archive)
      throws RefusedException {
    if (peer.role() == Role.OPERATOR
        || peer.role() == Role.GATEWAY && open.pass().isPresent()
        || peer.role() == Role.ARCHIVE && peer.name().equals(archive)) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.NOT_AUTHORISED,
                "reading a restore point requires an operator key or a pass")
            .attempted("read gid %d of %s".formatted(open.gid(), open.volume()))
            .found("the request came from the %s %s".formatted(peer.role().word(), peer.name()))
            .next(
                "run the command on the group's first host, on an operator's machine, or on the host of "
                    + archive));
  }

  /** The first check of {@link #require}, for commands that are not about a volume. */
  public static void requireRole(Peer peer, Command command) throws RefusedException {
    Authorisation.require(peer, command.getClass().getSimpleName(), roles(command));
  }

  private static Set<Role> roles(Command command) {
    return switch (command) {
      // queries that reveal no secrets
      case Command.Unknown _,
          Command.Describe _,
          Command.DescribeWorker _,
          Command.ListVolumes _,
          Command.ReadCatalog _,
          Command.DescribeNode _,
          Command.ListSchedules _ ->
          VIEWERS;
      case Command.RaftCall _ -> EnumSet.of(Role.CATALOG);
      case Command.ListExports _,
          Command.ListGivenCommands _,
          Command.MayResume _,
          Command.MayDestroy _ ->
          MEMBERS;

      // 'doctor' on a joined host needs these lists to find blocked runs and overdue verifications.
      case Command.ListOperations list when OPEN_LISTS.contains(list.which()) -> VIEWERS;
      // needed to diagnose a lost source
      case Command.FindOwnPlace _, Command.AskAboutPaths _, Command.ExamineDevice _ ->
          with(RUNS, Role.GATEWAY);
      // the console; a gateway must present a pass that an operator signed
      case Command.RecordPass _, Command.EndPass _ -> EnumSet.of(Role.OPERATOR, Role.GATEWAY);
      case Command.ListPasses _, Command.RevokePasses _, Command.PrepareLogin _ -> OPERATOR;
      case Command.ForConsole _ -> EnumSet.of(Role.GATEWAY);
      case Command.ReportHost _ -> VIEWERS;
      case Command.SumUpPoints _, Command.OutlinePoints _ -> with(OPERATOR, Role.GATEWAY);
      // commands for runs
      case Command.ForOperations _,
          Command.ExamineTarget _,
          Command.FindRestoreRoot _,
          Command.TakeSnapshot _,
          HashRanges _,
          Command.Kick _,
          PoolCommand.RepairPool _,
          BucketCommand.CheckBucket _,
          BucketCommand.PlanBucketRetention _,
          Command.PlanRetention _,
          Command.PlanRemoval _,
          Command.Reserve _,
          Command.Release _,
          Command.EndRun _,
          Command.RecordRun _,
          Command.CancelRun _,
          Command.ForgetRun _,
          Command.ListOpenRuns _,
          Command.LeaveCancel _,
          Command.FindGrant _,
          Command.WithdrawPaths _,
          Command.WriteProtection _,
          Command.RemoveProtection _,
          Command.AdoptVolume _,
          Command.WriteSchedule _,
          Command.RemoveSchedule _ ->
          RUNS;

      // virtual machines; the receiver also checks the operator's signatures
      case MachineCommand.ListMachines list -> list.fresh() ? MEMBERS : VIEWERS;
      case MachineCommand.IncludeMachine _,
          MachineCommand.ExcludeMachine _,
          MachineCommand.PreviewMachine _ ->
          OPERATOR;
      case Command.ForMachines _ -> RUNS;
      case Command.ForBorrowers _ -> EnumSet.of(Role.STORAGE);
      // Commands on a joined host use a server's certificate. This only applies local settings.
      case Command.AttachVolume _ -> MEMBERS;
      case Command.ForDqlite _, Command.ForCommonSnapshot _ -> EnumSet.of(Role.WORKER);
      case Command.SignOfLife _ -> EnumSet.of(Role.CATALOG, Role.STORAGE, Role.PROXY, Role.ARCHIVE);

      // operators only: commands that disconnect clients, keep or discard data, or permit such
      // actions
      case Command.StopVolume _,
          Command.StartVolume _,
          Command.ResetVolume _,
          Command.AcceptLoss _,
          Command.KeepSnapshot _,
          Command.UndeletePoint _,
          BucketCommand.IdentifyBucket _,
          BucketCommand.ProbeBucket _,
          BucketCommand.UseBuckets _,
          PoolCommand.InitDisk _,
          PoolCommand.ListObjects _,
          Command.OpenExport _,
          Command.CloseExport _,
          Command.Rejoin _,
          Command.PermitPaths _,
          Command.RemoveHost _,
          Command.WriteServer _,
          Command.RemoveServer _,
          Command.ChangeNodes _,
          Command.Activate _,
          Command.OfferInvitation _,
          Command.RenewCertificate _,
          Command.AddGivenCommand _,
          Command.ChangeOperators _,
          Command.KeepKit _,
          Command.ReadCopy _,
          Command.DepositGrant _ ->
          OPERATOR;

      // also allowed for other servers of the same volume
      case Command.ListPoints _ -> VIEWERS;
      // Each listing costs money at the store, so servers may not ask for it.
      case BucketCommand.ListBucketPoints _ -> RUNS;
      // A proxy takes a hold on the point where another archive will resume (rule R4). An archive
      // takes a hold on the point it uses to heal its own data.
      case Command.TakeHold _ -> EnumSet.of(Role.OPERATOR, Role.WORKER, Role.PROXY, Role.ARCHIVE);
      case Command.ReleaseHold _ -> EnumSet.of(Role.OPERATOR, Role.WORKER, Role.ARCHIVE);
      case Command.AgreeSession _, FindLastWrites _, FindNewestCut _ -> EnumSet.of(Role.STORAGE);
      case HashSource _, ReadBlocks _ -> EnumSet.of(Role.ARCHIVE);
    };
  }

  /**
   * Checks that the peer is involved with the volume. The check passes for an unknown volume,
   * because a reply about it reveals nothing.
   *
   * @throws RefusedException {@code not-authorised} if the peer is an unrelated server
   */
  public void requireNamed(Peer peer, String volume)
      throws RefusedException, IOException, InterruptedException {
    Optional<ProtectionRecord> here = known.apply(volume);
    if (here.isEmpty() || names(here.get(), peer)) return;
    // The peer may have received a newer record before this server did.
    Optional<ProtectionRecord> newest =
        Optional.ofNullable(servers.catalog().volumes().get(volume));
    if (newest.filter(record -> names(record, peer)).isPresent()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.NOT_AUTHORISED, "the requesting server is not assigned to the volume")
            .attempted("ask about " + volume)
            .next("run the command as an operator on the group's first host")
            .found(
                "the volume record lists %s, %s and %s, but not %s"
                    .formatted(
                        here.get().storages(),
                        here.get().shipping().map(Shipping::allProxies).orElse(List.of()),
                        here.get().copies(),
                        peer.name())));
  }

  private static boolean names(ProtectionRecord record, Peer peer) {
    return switch (peer.role()) {
      case STORAGE -> record.storages().contains(peer.name());
      case PROXY ->
          record.shipping().map(Shipping::allProxies).orElse(List.of()).contains(peer.name());
      case ARCHIVE -> record.copies().contains(peer.name());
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

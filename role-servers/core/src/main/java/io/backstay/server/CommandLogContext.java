package io.backstay.server;

import io.backstay.wire.Command;
import org.slf4j.MDC;

/** Adds the volume and operation to each log line written while a command is being handled. */
final class CommandLogContext implements AutoCloseable {
  private static final String VOLUME = "volume";
  private static final String OPERATION = "operation";

  private CommandLogContext(String volume, String operation) {
    if (!volume.isEmpty()) MDC.put(VOLUME, volume);
    if (!operation.isEmpty()) MDC.put(OPERATION, operation);
  }

  static CommandLogContext of(Command command) {
    return switch (command) {
      case Command.StartOperation start -> new CommandLogContext(start.volume(), start.operation());
      case Command.WatchOperation watch -> new CommandLogContext(watch.volume(), watch.operation());
      case Command.CancelOperation cancel ->
          new CommandLogContext(cancel.volume(), cancel.operation());
      case Command.TakeHold hold -> new CommandLogContext(hold.volume(), hold.operation());
      case Command.ReleaseHold hold -> new CommandLogContext(hold.volume(), hold.operation());
      case Command.ReserveVolume reserve ->
          new CommandLogContext(reserve.volume(), reserve.originalRunId());
      case Command.ReleaseReservation release -> new CommandLogContext(release.volume(), "");
      case Command.CheckDestroyAllowed asked ->
          new CommandLogContext(asked.volume(), asked.originalRunId());
      case Command.WriteVolumeRecord write -> new CommandLogContext(write.record().volume(), "");
      case Command.AdoptVolume adopt -> new CommandLogContext(adopt.record().volume(), "");
      case Command.FindVolumeRecord find -> new CommandLogContext(find.volume(), "");
      case Command.RemoveVolumeRecord remove -> new CommandLogContext(remove.volume(), "");
      case Command.ForLoggedVolume logged -> new CommandLogContext(logged.volume(), "");
      case Command.ForComparison compare -> new CommandLogContext(compare.volume(), "");
      case Command.FindDefaultPaths find -> new CommandLogContext(find.volume(), "");
      case Command.PreviewRetention plan -> new CommandLogContext(plan.volume(), "");
      case Command.PreviewPointRemoval plan -> new CommandLogContext(plan.volume(), "");
      case Command.ExamineRestoreTarget target -> new CommandLogContext(target.volume(), "");
      case Command.ListPoints list -> new CommandLogContext(list.volume(), "");
      case Command.SummarizePoints sum -> new CommandLogContext(sum.volume(), "");
      case Command.StartRun start -> new CommandLogContext(start.volume(), "");
      case Command.Kick kick -> new CommandLogContext(kick.volume(), "");
      case Command.NegotiateLogSession agree -> new CommandLogContext(agree.volume(), "");
      case Command.UndeletePoint undelete -> new CommandLogContext(undelete.volume(), "");
      case Command.SetMergeProtection keep -> new CommandLogContext(keep.volume(), "");
      case Command.OpenExport export -> new CommandLogContext(export.volume(), "");
      case Command.CloseExport export -> new CommandLogContext(export.volume(), "");
      case Command.ListOperations _,
          Command.ListVolumes _,
          Command.OutlinePointCoverage _,
          Command.ListExports _,
          Command.DescribeServer _,
          Command.PrepareLogin _,
          Command.ReportHost _,
          Command.DescribeWorker _,
          Command.ListRuns _,
          Command.ShowRun _,
          Command.ShowSchedules _,
          Command.RunSchedule _,
          Command.FindRestoreRoot _,
          Command.Rejoin _,
          Command.RenewCertificate _,
          Command.StoreRecoveryKit _,
          Command.ReadCatalogCopy _,
          Command.CloneDetectionHeartbeat _,
          Command.AddAuditEntry _,
          Command.ChangeOperators _,
          Command.ListAuditEntries _,
          Command.ExamineDevice _,
          Command.QueryPaths _,
          Command.ForDqliteRecovery _,
          Command.ForVms _,
          Command.ForVmRestoreRead _,
          Command.ForMultiVolumeSnapshot _,
          Command.ForPool _,
          Command.ForBuckets _,
          Command.ReadCatalog _,
          Command.EndRun _,
          Command.QueueCancel _,
          Command.CheckResumeAllowed _,
          Command.StoreGrant _,
          Command.FindGrant _,
          Command.PermitPaths _,
          Command.RevokeDqliteRecoveryPaths _,
          Command.WriteServer _,
          Command.RemoveServer _,
          Command.RemoveHost _,
          Command.ChangeCatalogNodes _,
          Command.SetActiveTemporalHost _,
          Command.OfferInvitation _,
          Command.ForCatalogNode _,
          Command.RecordRun _,
          Command.CancelRun _,
          Command.RemoveRun _,
          Command.ListOpenRuns _,
          Command.ListSchedules _,
          Command.RegisterToken _,
          Command.SignOut _,
          Command.RevokeTokens _,
          Command.ListTokens _,
          Command.WriteSchedule _,
          Command.RemoveSchedule _,
          Command.Unknown _ ->
          new CommandLogContext("", "");
    };
  }

  @Override
  public void close() {
    MDC.remove(VOLUME);
    MDC.remove(OPERATION);
  }
}

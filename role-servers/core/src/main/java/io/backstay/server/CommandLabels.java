package io.backstay.server;

import io.backstay.wire.Command;
import org.slf4j.MDC;

/** Adds the volume and operation to each log line written while a command is being handled. */
final class CommandLabels implements AutoCloseable {
  private static final String VOLUME = "volume";
  private static final String OPERATION = "operation";

  private CommandLabels(String volume, String operation) {
    if (!volume.isEmpty()) MDC.put(VOLUME, volume);
    if (!operation.isEmpty()) MDC.put(OPERATION, operation);
  }

  static CommandLabels of(Command command) {
    return switch (command) {
      case Command.Start start -> new CommandLabels(start.volume(), start.operation());
      case Command.Watch watch -> new CommandLabels(watch.volume(), watch.operation());
      case Command.Cancel cancel -> new CommandLabels(cancel.volume(), cancel.operation());
      case Command.TakeHold hold -> new CommandLabels(hold.volume(), hold.operation());
      case Command.ReleaseHold hold -> new CommandLabels(hold.volume(), hold.operation());
      case Command.Reserve reserve -> new CommandLabels(reserve.volume(), reserve.originalRunId());
      case Command.Release release -> new CommandLabels(release.volume(), "");
      case Command.MayDestroy asked -> new CommandLabels(asked.volume(), asked.originalRunId());
      case Command.WriteProtection write -> new CommandLabels(write.record().volume(), "");
      case Command.AdoptVolume adopt -> new CommandLabels(adopt.record().volume(), "");
      case Command.FindRecord find -> new CommandLabels(find.volume(), "");
      case Command.RemoveProtection remove -> new CommandLabels(remove.volume(), "");
      case Command.ForLoggedVolume logged -> new CommandLabels(logged.volume(), "");
      case Command.Comparing compare -> new CommandLabels(compare.volume(), "");
      case Command.FindOwnPlace find -> new CommandLabels(find.volume(), "");
      case Command.PlanRetention plan -> new CommandLabels(plan.volume(), "");
      case Command.PlanRemoval plan -> new CommandLabels(plan.volume(), "");
      case Command.ExamineTarget target -> new CommandLabels(target.volume(), "");
      case Command.ListPoints list -> new CommandLabels(list.volume(), "");
      case Command.SumUpPoints sum -> new CommandLabels(sum.volume(), "");
      case Command.StartRun start -> new CommandLabels(start.volume(), "");
      case Command.Kick kick -> new CommandLabels(kick.volume(), "");
      case Command.AgreeSession agree -> new CommandLabels(agree.volume(), "");
      case Command.UndeletePoint undelete -> new CommandLabels(undelete.volume(), "");
      case Command.KeepSnapshot keep -> new CommandLabels(keep.volume(), "");
      case Command.OpenExport export -> new CommandLabels(export.volume(), "");
      case Command.CloseExport export -> new CommandLabels(export.volume(), "");
      case Command.ListOperations _,
          Command.ListVolumes _,
          Command.OutlinePoints _,
          Command.ListExports _,
          Command.Describe _,
          Command.PrepareLogin _,
          Command.ReportHost _,
          Command.DescribeWorker _,
          Command.ListRuns _,
          Command.ShowRun _,
          Command.ShowSchedules _,
          Command.FindRestoreRoot _,
          Command.Rejoin _,
          Command.RenewCertificate _,
          Command.KeepKit _,
          Command.ReadCopy _,
          Command.SignOfLife _,
          Command.AddGivenCommand _,
          Command.ChangeOperators _,
          Command.ListGivenCommands _,
          Command.ExamineDevice _,
          Command.AskAboutPaths _,
          Command.ForDqlite _,
          Command.ForMachines _,
          Command.ForBorrowers _,
          Command.ForCommonSnapshot _,
          Command.ForPool _,
          Command.ForBuckets _,
          Command.ReadCatalog _,
          Command.EndRun _,
          Command.LeaveCancel _,
          Command.MayResume _,
          Command.DepositGrant _,
          Command.FindGrant _,
          Command.PermitPaths _,
          Command.WithdrawPaths _,
          Command.WriteServer _,
          Command.RemoveServer _,
          Command.RemoveHost _,
          Command.ChangeNodes _,
          Command.Activate _,
          Command.OfferInvitation _,
          Command.ForNode _,
          Command.RecordRun _,
          Command.CancelRun _,
          Command.ForgetRun _,
          Command.ListOpenRuns _,
          Command.ListSchedules _,
          Command.RecordPass _,
          Command.EndPass _,
          Command.RevokePasses _,
          Command.ListPasses _,
          Command.WriteSchedule _,
          Command.RemoveSchedule _,
          Command.Unknown _ ->
          new CommandLabels("", "");
    };
  }

  @Override
  public void close() {
    MDC.remove(VOLUME);
    MDC.remove(OPERATION);
  }
}

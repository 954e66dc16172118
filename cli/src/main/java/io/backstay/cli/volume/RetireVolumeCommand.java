package io.backstay.cli.volume;

import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.command.YesOption;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.PreconditionErrors;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.workflow.volume.DeleteVolumePlan;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code volume retire}. */
@Command(
    name = "retire",
    description = {
      "Stop protecting a volume and release its source, but keep its restore points. The data is not changed, and can be added again under another name, as either kind of volume.",
      "You can still restore, replicate and verify the points of a retired volume, and its retention policy still applies. 'backstay volume delete' deletes them. Retiring cannot be undone, and is refused while a logged volume is in use."
    },
    footer = "  backstay volume retire vol0")
final class RetireVolumeCommand extends SingleVolumeCommand {
  @Mixin private YesOption yes;

  @Override
  public Integer call() throws Exception {
    var input = new DeleteVolumeWorkflow.Input(volume, null, true);
    GroupClient client = cliContext.client();
    DeleteVolumePlan.requireRetirable(client.volumes().catalogRecord(volume));
    PreconditionErrors.requireNone(client.volumes().previewDelete(input).obstacles());
    client.runs().requireCanStartRuns();
    if (!yes.isSet()) confirm();
    print(new RunPrinter(cliContext).follow(client.runs().start(input)), run -> text(run.result()));
    return 0;
  }

  private void confirm() throws BackstayException, IOException {
    new ConfirmationPrompt(cliContext)
        .confirmDestruction(
            volume,
            "This ends the backups of %s for good.".formatted(volume),
            ErrorInfo.of(
                ErrorCode.GRANT_REQUIRED,
                "not confirmed: this would end the backups of " + volume));
  }

  private static String text(DeleteVolumeWorkflow.Result result) {
    return "%s: retired; its restore points are kept%s"
        .formatted(
            result.volume(),
            result.data() == null
                ? ""
                : ", and its data in %s is no longer backed up".formatted(result.data()));
  }
}

package io.backstay.workflow;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.Compression;
import io.backstay.model.Names;
import io.backstay.model.OnLogFull;
import io.backstay.model.OperationKind;
import io.backstay.model.ReleaseOn;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.SetVolumePlan;
import io.backstay.policy.VolumeSettings;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Changes the settings of a volume's log while the volume is used (rule M3), or the device of a
 * volume.
 */
@WorkflowInterface
public interface SetVolume extends Run {
  /**
   * Null fields stay as they are. The fields are the same as in {@link AddVolume.Input}.
   *
   * @param rateLimit of the log to the proxy; {@link #NONE} removes the limit
   * @param diffRateLimit of the diffs from a proxy to an archive, likewise
   * @param device path of the source of a plain volume, or the new path of a logged volume's data
   *     device, as [NODE:]/absolute/path; not together with other fields
   */
  record Input(
      String volume,
      List<String> proxies,
      ReleaseOn releaseOn,
      Compression compression,
      String rateLimit,
      String diffRateLimit,
      String cutInterval,
      OnLogFull onLogFull,
      String device)
      implements RunInput {
    public static final String NONE = "none";

    public Input {
      Names.require("volume", volume);
      proxies = AddVolume.Input.names("proxies", proxies);
      limit(rateLimit);
      limit(diffRateLimit);
      AddVolume.Input.cutSeconds(cutInterval);
      boolean log =
          Stream.of(
                  proxies, releaseOn, compression, rateLimit, diffRateLimit, cutInterval, onLogFull)
              .anyMatch(Objects::nonNull);
      if (device != null && log)
        throw new IllegalArgumentException(
            "device cannot be changed together with other settings: change those afterwards");
      if (device != null) Place.parse("device", device);
      if (device == null && !log)
        throw new IllegalArgumentException(
            "nothing to change was given: give at least one of proxies, releaseOn, compression,"
                + " rateLimit, diffRateLimit, cutInterval, onLogFull, device");
    }

    private static Optional<Long> limit(String rate) {
      return Optional.ofNullable(rate)
          .map(text -> text.strip().equalsIgnoreCase(NONE) ? 0L : Rate.bytesPerSecond(text));
    }

    public VolumeSettings.Wanted wanted() {
      return new VolumeSettings.Wanted(
          Optional.ofNullable(proxies),
          Optional.ofNullable(releaseOn),
          Optional.ofNullable(compression),
          limit(rateLimit),
          limit(diffRateLimit),
          AddVolume.Input.cutSeconds(cutInterval),
          Optional.ofNullable(onLogFull));
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.SET_VOLUME;
    }

    @Override
    public String summary() {
      return device == null
          ? "change the settings of " + volume
          : "%s has its data at %s from now on".formatted(volume, device);
    }
  }

  /**
   * @param version of the volume's new record
   * @param changes empty if nothing had to be changed
   */
  record Result(String volume, long version, List<VolumeSettings.Change> changes) {}

  @WorkflowMethod(name = "SetVolume")
  Result run(Input input);

  /**
   * Reserve, plan, write the record, apply it at the storage, release. Nothing is undone: the next
   * start completes an interrupted run.
   */
  final class Workflow extends StepwiseRun implements SetVolume {
    public Workflow() {
      super(OperationKind.SET_VOLUME);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      Result result = steps.reserved(epoch -> set(input, epoch));
      steps.notes().over();
      return result;
    }

    private Result set(Input input, long epoch) {
      SetVolumePlan plan = steps.plan(choices -> choices.setVolume(input));
      if (!plan.known()) goOn(plan, epoch);
      return new Result(plan.volume(), plan.record().version(), plan.changes());
    }

    private void goOn(SetVolumePlan plan, long epoch) {
      Signed signed = steps.writeRecord(epoch, plan.record());
      // The new storage comes last, because the next start takes its record as proof of completion.
      for (String server : plan.told()) steps.tell(server, epoch, signed);
      if (plan.isNewThere()) {
        Order add =
            steps.order(plan.server(), "add/" + plan.server(), epoch, new Work.AddVolume(signed));
        steps.carryOut(
            add,
            "adding %s at %s".formatted(plan.volume(), plan.server()),
            WorkResult.VolumeAdded.class);
        return;
      }
      Order order =
          steps.order(
              plan.server(), "set-volume/" + plan.server(), epoch, new Work.SetVolume(signed));
      String doing = "changing the settings of %s at %s".formatted(plan.volume(), plan.server());
      steps.carryOut(order, doing, WorkResult.VolumeSet.class);
    }
  }
}

package io.backstay.workflow.volume;

import io.backstay.model.Compression;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Changes a volume's device, its log settings or its sharing while the volume is in use. */
@WorkflowInterface
public interface SetVolumeWorkflow {
  String TYPE = "SetVolume";

  /**
   * A null field means no change. The fields are the same as in {@link AddVolumeWorkflow.Input}.
   *
   * @param rateLimit maximum rate of the log to the proxy; {@link #NONE} removes the limit
   * @param diffRateLimit maximum rate of the diffs from a proxy to an archive; same format
   * @param cutInterval for the definition of a VM, this switches continuous backup on, and {@link
   *     #NONE} switches it off
   * @param device path of the source of a plain volume, or the new path of a logged volume's data
   *     device, as [HOST:]/absolute/path; cannot be combined with other fields
   * @param share whether archives may store its images together with similar ones; cannot be
   *     combined with other fields
   */
  record Input(
      String volume,
      List<String> proxies,
      LogReleasePolicy releaseOn,
      Compression compression,
      String rateLimit,
      String diffRateLimit,
      String cutInterval,
      LogFullPolicy onLogFull,
      String device,
      Boolean share)
      implements RunInput<Result> {
    public static final String NONE = "none";

    public Input {
      Names.requireValid("volume", volume);
      proxies = AddVolumeWorkflow.Input.requireServerNames("proxies", proxies);
      limit(rateLimit);
      limit(diffRateLimit);
      cutSeconds(cutInterval);
      boolean log =
          Stream.of(
                  proxies, releaseOn, compression, rateLimit, diffRateLimit, cutInterval, onLogFull)
              .anyMatch(Objects::nonNull);
      if (device != null && log)
        throw new IllegalArgumentException(
            "'device' cannot be changed together with other settings: change the other"
                + " settings afterwards");
      if (device != null) HostPath.parse("device", device);
      if (share != null && (log || device != null))
        throw new IllegalArgumentException(
            "'share' cannot be changed together with other settings");
      if (device == null && share == null && !log)
        throw new IllegalArgumentException(
            "nothing to change: specify at least one of proxies, releaseOn, compression,"
                + " rateLimit, diffRateLimit, cutInterval, onLogFull, device, share");
    }

    /** Changes only the cut interval. */
    public static Input ofCutInterval(String volume, String cutInterval) {
      return new Input(volume, null, null, null, null, null, cutInterval, null, null, null);
    }

    private static Optional<Integer> cutSeconds(String interval) {
      return NONE.equals(interval) ? Optional.of(0) : AddVolumeWorkflow.Input.cutSeconds(interval);
    }

    private static Optional<Long> limit(String rate) {
      return Optional.ofNullable(rate)
          .map(text -> text.strip().equalsIgnoreCase(NONE) ? 0L : RateParser.parse(text));
    }

    public VolumeLogSettings.Update toUpdate() {
      return new VolumeLogSettings.Update(
          Optional.ofNullable(proxies),
          Optional.ofNullable(releaseOn),
          Optional.ofNullable(compression),
          limit(rateLimit),
          limit(diffRateLimit),
          cutSeconds(cutInterval),
          Optional.ofNullable(onLogFull));
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.SET_VOLUME;
    }

    @Override
    public String summary() {
      return device == null
          ? "change the settings of " + volume
          : "change the data path of %s to %s".formatted(volume, device);
    }
  }

  /**
   * @param version version of the volume's new record
   * @param changes empty if nothing had to be changed
   */
  record Result(String volume, long version, List<VolumeLogSettings.Change> changes) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}

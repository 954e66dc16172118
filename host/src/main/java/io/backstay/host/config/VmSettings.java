package io.backstay.host.config;

import io.backstay.client.settings.Settings;
import io.backstay.model.VmInfo;
import io.backstay.model.WriteLogConfig;
import io.backstay.workflow.core.SizeParser;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The options of {@code vm add}. Scheduled backups and retention come from a policy for vm:NAME.
 *
 * @param continuous whether it gets a restore point every few seconds
 * @param cutInterval the time between these points; 5s by default
 * @param standby the host that can take it over, or "none"
 * @param exclude disks and other parts that are not backed up, such as vdb
 * @param archives where its first backup goes
 * @param scratch the directory for scratch space during backups
 * @param scratchLimit such as 50G
 */
@RecordBuilder
public record VmSettings(
    Boolean continuous,
    String cutInterval,
    String standby,
    List<String> exclude,
    List<String> archives,
    String scratch,
    String scratchLimit) {
  static final VmSettings DEFAULTS =
      VmSettingsBuilder.builder()
          .continuous(false)
          .cutInterval(WriteLogConfig.CUT_SECONDS + "s")
          .standby(Settings.NONE)
          .exclude(List.of())
          .build();

  public VmSettings {
    cutInterval = Settings.duration(cutInterval);
    exclude = Settings.sorted(exclude);
    archives = AddVolumeWorkflow.Input.requireServerNames("archives", archives);
    scratch = Settings.absolutePath(scratch);
    scratchLimit = Settings.size(scratchLimit);
  }

  static VmSettings of(VmInfo vm, Optional<Duration> captureInterval, Optional<String> standby) {
    return Settings.merge(
        DEFAULTS,
        new VmSettings(
            captureInterval.isPresent(),
            captureInterval.map(Duration::toString).orElse(null),
            standby.orElse(null),
            vm.options().excluded(),
            vm.archives().isEmpty() ? null : vm.archives(),
            vm.options().scratch().orElse(null),
            vm.options().scratchBytesMax().map(SizeParser::format).orElse(null)));
  }
}

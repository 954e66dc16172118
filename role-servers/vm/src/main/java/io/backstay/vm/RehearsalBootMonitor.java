package io.backstay.vm;

import io.backstay.model.VmInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides whether the guest of a rehearsal has booted. */
final class RehearsalBootMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(RehearsalBootMonitor.class);

  /** The beginning of the names of rehearsals' VMs. They are never backed up. */
  static final String NAME = "backstay-drill-";

  private static final Duration AGENT_TIMEOUT = Duration.ofMinutes(10);

  /** A guest without an agent usually shows its login prompt by then. */
  private static final Duration SCREENSHOT_DELAY = Duration.ofMinutes(1);

  private final VmRestoreService.RestoreContext context;
  private final VmRestoreJob job;

  RehearsalBootMonitor(VmRestoreService.RestoreContext context, VmRestoreJob job) {
    this.context = context;
    this.job = job;
  }

  /** Empty while the guest may still be booting. */
  Optional<VmInfo.BootRehearsalResult> outcome() throws IOException {
    Optional<VirtualMachine> vm = context.libvirt().findVm(job.uuid());
    if (vm.isEmpty())
      return Optional.of(finalOutcome(VmInfo.BootRehearsalResult.Outcome.FAILED, Optional.empty()));
    boolean hasAgent = vm.get().hasAgent();
    if (hasAgent && context.libvirt().isAgentResponding(job.uuid()))
      return Optional.of(finalOutcome(VmInfo.BootRehearsalResult.Outcome.BOOTED, Optional.empty()));
    Duration timeout = job.request().timeout().orElse(hasAgent ? AGENT_TIMEOUT : SCREENSHOT_DELAY);
    if (elapsed().compareTo(timeout) < 0) return Optional.empty();
    return Optional.of(
        finalOutcome(
            hasAgent
                ? VmInfo.BootRehearsalResult.Outcome.FAILED
                : VmInfo.BootRehearsalResult.Outcome.UNCONFIRMED,
            screenshot()));
  }

  VmInfo.BootRehearsalResult notStartedOutcome() {
    return finalOutcome(VmInfo.BootRehearsalResult.Outcome.FAILED, Optional.empty());
  }

  private Duration elapsed() {
    return Duration.between(job.since(), context.env().now());
  }

  private VmInfo.BootRehearsalResult finalOutcome(
      VmInfo.BootRehearsalResult.Outcome outcome, Optional<String> screenshot) {
    return new VmInfo.BootRehearsalResult(
        context.env().now(), outcome, elapsed().toMillis() / 1000.0, screenshot);
  }

  /**
   * Replaces the VM's previous screenshot. The format depends on the versions of libvirt and QEMU.
   */
  private Optional<String> screenshot() {
    Path png = context.directory().resolve(job.request().sourceVolumePrefix() + "-drill.png");
    Path ppm = context.directory().resolve(job.request().sourceVolumePrefix() + "-drill.ppm");
    try {
      context.libvirt().screenshot(job.uuid(), png);
      boolean isPpm = Files.readAllBytes(png)[0] == 'P';
      return Optional.of(
          (isPpm ? Files.move(png, ppm, StandardCopyOption.REPLACE_EXISTING) : png).toString());
    } catch (IOException e) {
      LOG.warn("no screenshot of {}", job.preview().vm(), e);
      return Optional.empty();
    }
  }
}

package io.backstay.vm;

import io.backstay.model.MachineFacts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides whether the guest of a rehearsal has booted (rule V17). */
record Rehearsing(Restores.Ground ground, RestoreJob job) {
  private static final Logger LOG = LoggerFactory.getLogger(Rehearsing.class);

  /** The beginning of the names of rehearsals' VMs. They are never backed up. */
  static final String NAME = "backstay-drill-";

  private static final Duration FOR_AGENT = Duration.ofMinutes(10);

  /** A guest without an agent usually shows its login prompt by then. */
  private static final Duration FOR_SCREENSHOT = Duration.ofMinutes(1);

  /** Empty while the guest may still be booting. */
  Optional<MachineFacts.Rehearsal> outcome() throws IOException {
    Optional<VirtualMachine> machine = ground.libvirt().machine(job.uuid());
    if (machine.isEmpty())
      return Optional.of(ended(MachineFacts.Rehearsal.Outcome.FAILED, Optional.empty()));
    boolean hasAgent = machine.get().hasAgent();
    if (hasAgent && ground.libvirt().agentAnswers(job.uuid()))
      return Optional.of(ended(MachineFacts.Rehearsal.Outcome.BOOTED, Optional.empty()));
    Duration patience = job.order().patience().orElse(hasAgent ? FOR_AGENT : FOR_SCREENSHOT);
    if (elapsed().compareTo(patience) < 0) return Optional.empty();
    return Optional.of(
        ended(
            hasAgent
                ? MachineFacts.Rehearsal.Outcome.FAILED
                : MachineFacts.Rehearsal.Outcome.UNCONFIRMED,
            screenshot()));
  }

  MachineFacts.Rehearsal notStarted() {
    return ended(MachineFacts.Rehearsal.Outcome.FAILED, Optional.empty());
  }

  private Duration elapsed() {
    return Duration.between(job.since(), ground.time().now());
  }

  private MachineFacts.Rehearsal ended(
      MachineFacts.Rehearsal.Outcome outcome, Optional<String> screenshot) {
    return new MachineFacts.Rehearsal(
        ground.time().now(), outcome, elapsed().toMillis() / 1000.0, screenshot);
  }

  /**
   * Replaces the VM's previous screenshot. The format depends on the versions of libvirt and QEMU.
   */
  private Optional<String> screenshot() {
    Path png = ground.directory().resolve(job.order().prefix() + "-drill.png");
    Path ppm = ground.directory().resolve(job.order().prefix() + "-drill.ppm");
    try {
      ground.libvirt().screenshot(job.uuid(), png);
      boolean isPpm = Files.readAllBytes(png)[0] == 'P';
      return Optional.of(
          (isPpm ? Files.move(png, ppm, StandardCopyOption.REPLACE_EXISTING) : png).toString());
    } catch (IOException e) {
      LOG.warn("no screenshot of {}", job.preview().vm(), e);
      return Optional.empty();
    }
  }
}

package io.backstay.model;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A virtual machine, as the storage server on its host sees it.
 *
 * @param prefix of the volumes that it has, or would get
 * @param archives where its first backup goes; empty to let Backstay choose
 * @param stateFiles what is backed up with the definition, for people: "TPM state" and so on
 * @param omissions the parts other than disks that are neither backed up nor excluded
 * @param scratch present if its last backups ran out of scratch space
 * @param rehearsal the last one on this host
 */
public record VmInfo(
    String name,
    String uuid,
    boolean running,
    BackupInclusion coverage,
    String prefix,
    List<String> archives,
    List<Disk> disks,
    List<String> stateFiles,
    List<OmittedDevice> omissions,
    Optional<ScratchShortage> scratch,
    Optional<BootRehearsalResult> rehearsal,
    Options options) {

  /** What operators have set for this VM alone; see {@link VmCommand.IncludeVm}. */
  public record Options(
      List<String> excluded, Optional<String> scratch, Optional<Long> scratchBytesMax) {
    public static final Options NONE = new Options(List.of(), Optional.empty(), Optional.empty());
  }

  /** What operators have decided about the VM on this host. */
  public enum BackupInclusion {
    UNDECIDED,
    INCLUDED,
    EXCLUDED
  }

  /**
   * @param sizeBytes as the guest sees it; empty if unknown
   * @param problem why the disk cannot be backed up now
   */
  public record Disk(
      String target,
      Optional<Long> sizeBytes,
      Optional<String> source,
      boolean excluded,
      Optional<String> problem) {}

  /**
   * @param part the name by which an operator can exclude it, such as "sda" or "hostdev0"
   * @param description what it is, and why it is not backed up
   */
  public record OmittedDevice(String part, String description) {}

  /**
   * @param failures number of consecutive backups that failed
   * @param neededBytes the space that suffices even if the guest overwrites everything
   */
  public record ScratchShortage(int failures, String directory, long neededBytes) {}

  /**
   * @param seconds from the start of the VM until the outcome was known
   * @param screenshot a file on the host; empty if the guest booted, or never started
   */
  public record BootRehearsalResult(
      Instant time, Outcome outcome, double seconds, Optional<String> screenshot) {
    /** Only an answer from the guest agent counts as success. */
    public enum Outcome {
      BOOTED,
      UNCONFIRMED,
      FAILED
    }
  }

  /**
   * @param problem why the host could not take over the VM, for people; empty if it could
   */
  public record StandbyCheck(Instant time, Optional<String> problem) {}

  /** The disks that backups should include. */
  public List<VmDisk> includedDisks() {
    return disks.stream()
        .filter(disk -> !disk.excluded() && disk.problem().isEmpty())
        .map(disk -> new VmDisk(uuid, disk.target()))
        .toList();
  }
}

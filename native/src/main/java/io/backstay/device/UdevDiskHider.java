package io.backstay.device;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hides the disks of converted volumes from udev. Such a disk shows the same UUIDs as its attached
 * device, so the host could otherwise mount or activate it at boot, and bypass the log.
 *
 * <p>Each volume has one rules file, which Debian also copies into the initramfs. It runs udev's
 * blkid probe early and erases the result. udev probes only once per event, so the standard rules
 * then create no link by UUID or label, and start neither LVM nor md.
 */
public final class UdevDiskHider {
  private static final Logger LOG = LoggerFactory.getLogger(UdevDiskHider.class);
  private static final Path DIRECTORY = Path.of("/etc/udev/rules.d");

  /** The attached device keeps its file systems' links, but is not activated either. */
  private static final String RULES =
      """
      # Managed by Backstay: hides the data disk of volume %1$s.
      ACTION=="remove", GOTO="backstay_hide_end"
      SUBSYSTEM!="block", GOTO="backstay_hide_end"
      ENV{DM_SUSPENDED}=="1", GOTO="backstay_hide_end"
      ENV{DM_NOSCAN}=="1", GOTO="backstay_hide_end"
      %2$s, GOTO="backstay_hide"
      KERNEL=="nbd*|loop*", ENV{DEVTYPE}=="partition", IMPORT{parent}="BACKSTAY_VOLUME"
      ENV{BACKSTAY_VOLUME}!="%1$s", GOTO="backstay_hide_end"
      IMPORT{builtin}="blkid"
      ENV{ID_FS_USAGE}!="raid", GOTO="backstay_hide_end"
      LABEL="backstay_hide"
      IMPORT{builtin}="blkid"
      ENV{ID_FS_TYPE}="", ENV{ID_FS_USAGE}="", ENV{ID_FS_UUID}="", ENV{ID_FS_UUID_ENC}=""
      ENV{ID_FS_LABEL}="", ENV{ID_FS_LABEL_ENC}="", ENV{UDISKS_IGNORE}="1", ENV{BACKSTAY_HIDDEN}="%1$s"
      %3$s
      LABEL="backstay_hide_end"
      """;

  /** The attached device repeats the partition table, too, if that is part of the volume. */
  private static final String PARTITIONS =
      "ENV{ID_PART_ENTRY_UUID}=\"\", ENV{ID_PART_ENTRY_NAME}=\"\"";

  private final String owner;
  private final ProgramRunner programRunner;

  /**
   * @param owner distinguishes this server's files from those of other servers on the host
   */
  public UdevDiskHider(String owner, ProgramRunner programRunner) {
    this.owner = owner;
    this.programRunner = programRunner;
  }

  /**
   * Durable on return. Does nothing for a file, without udev or root, or if the disk has no unique
   * hardware id. The caller must have the disk open exclusively: a disk that the host needs must
   * never be hidden.
   */
  public void hide(String volume, Path device) throws IOException, InterruptedException {
    if (!UdevMatch.isUdevRunning() || !Files.isWritable(DIRECTORY)) return;
    Optional<UdevMatch> match = UdevMatch.findForDevice(device);
    if (match.isEmpty()) {
      if (!Files.isRegularFile(device))
        LOG.warn("{} has no unique serial number, so it cannot be hidden from udev", device);
      return;
    }
    String rules =
        RULES.formatted(
            volume, match.get().condition(), match.get().isPartition() ? "" : PARTITIONS);
    Path file = file(volume);
    if (Files.exists(file) && Files.readString(file).equals(rules)) return;
    AtomicFiles.replace(
        file, rules.getBytes(StandardCharsets.UTF_8), PosixFilePermissions.fromString("rw-r--r--"));
    apply("--parent-match=" + device);
  }

  /** Undoes {@link #hide}. Idempotent. */
  public void unhide(String volume) throws IOException, InterruptedException {
    if (Files.exists(file(volume)) && Files.deleteIfExists(file(volume)))
      apply("--property-match=BACKSTAY_HIDDEN=" + volume);
  }

  /** A failure of update-initramfs is only logged, because the next kernel update repeats it. */
  private void apply(String devices) throws IOException, InterruptedException {
    programRunner.run("sync", "--file-system", DIRECTORY.toString());
    if (UdevMatch.isUdevRunning()) {
      programRunner.run("udevadm", "control", "--reload");
      programRunner.run("udevadm", "trigger", devices);
    }
    if (programRunner.isInstalled("update-initramfs")
        && !programRunner.succeeds("update-initramfs", "-u"))
      LOG.error("the initramfs does not have the current udev rules; run: update-initramfs -u");
  }

  /** Sorts after the rules that name attached devices, and before those that probe disks. */
  private Path file(String volume) {
    return DIRECTORY.resolve("59-backstay_hide-%s-%s.rules".formatted(owner, volume));
  }
}

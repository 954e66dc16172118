package io.backstay.vm;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * The names of the files that a restore creates. Hidden files contain the id of the restore, so
 * they are known to be ours. A visible name is used only after it was found to be free.
 *
 * @param stem the beginning of the visible names
 */
record VmRestorePaths(String directory, String stem, String id) {
  private static final int OWNER_ENTERS = 0100;
  private static final int GROUP_ENTERS = 0010;
  private static final int ANYBODY_ENTERS = 0001;

  /** The beginning of the hidden names. */
  static String hiddenPrefix(String id) {
    return ".backstay-" + id;
  }

  Path disk(String target, VmDefinition.DiskFormat diskFormat) {
    return visiblePath(target + (diskFormat == VmDefinition.DiskFormat.QCOW2 ? ".qcow2" : ".img"));
  }

  Path nvram() {
    return visiblePath("nvram.fd");
  }

  Path medium(String target) {
    return visiblePath(target + ".iso");
  }

  /** The definition that the VM had before, with which the operator can switch back. */
  Path formerDefinition() {
    return visiblePath("former.xml");
  }

  /** A definition that libvirt refused. */
  Path rejectedDefinition() {
    return visiblePath("refused.xml");
  }

  Path staging(String target) {
    return Path.of(directory, "%s-%s.staged".formatted(hiddenPrefix(id), target));
  }

  Path socket(String target) {
    return Path.of(directory, "%s-%s".formatted(hiddenPrefix(id), target));
  }

  private Path visiblePath(String ending) {
    return Path.of(directory, stem + "-" + ending);
  }

  void deleteHidden() throws IOException {
    try (var ours = Files.newDirectoryStream(Path.of(directory), hiddenPrefix(id) + "-*")) {
      for (Path file : ours) Files.deleteIfExists(file);
    } catch (NoSuchFileException e) {
      // The files went with their directory.
    }
  }

  /**
   * Checks that no other user can put links into the directory, and that QEMU can reach files in
   * it.
   *
   * @param option the command-line option that chooses another directory
   */
  static void requireUsable(Libvirt libvirt, Path directory, String option)
      throws BackstayException, IOException {
    Optional<String> found = BackupScratchFiles.unsafeReason(directory);
    Optional<Libvirt.QemuUser> qemu = libvirt.qemuUser().filter(user -> user.uid() != 0);
    if (found.isEmpty() && qemu.isPresent())
      for (Path above = directory.toRealPath(); above != null; above = above.getParent())
        if (!canEnter(qemu.get(), above))
          found =
              Optional.of(
                  "QEMU runs as user %d, who cannot enter %s".formatted(qemu.get().uid(), above));
    if (found.isEmpty()) return;
    throw ErrorCode.UNUSABLE_PATH
        .exception("%s cannot hold the files of a VM".formatted(directory))
        .found(found.get())
        .next(
            "use %s with a directory that QEMU can enter and only the storage server's account can write to"
                .formatted(option));
  }

  private static boolean canEnter(Libvirt.QemuUser user, Path directory) throws IOException {
    Map<String, Object> found = Files.readAttributes(directory, "unix:uid,gid,mode");
    int bit =
        found.get("uid").equals(user.uid())
            ? OWNER_ENTERS
            : found.get("gid").equals(user.gid()) ? GROUP_ENTERS : ANYBODY_ENTERS;
    return ((int) found.get("mode") & bit) != 0;
  }
}

package io.backstay.lvm;

import io.backstay.device.ProgramRunner;
import java.io.IOException;
import java.util.Optional;

/** A logical volume or thin pool, as LVM's programs report it. */
final class LogicalVolume {
  /**
   * The pool usage at which a backup gives up its thin snapshot. At 100%, writes to all volumes in
   * the pool would block.
   */
  static final int POOL_PERCENT_MAX = 90;

  private final String group;
  private final String name;
  private final ProgramRunner programRunner;

  LogicalVolume(String group, String name, ProgramRunner programRunner) {
    this.group = group;
    this.name = name;
    this.programRunner = programRunner;
  }

  String group() {
    return group;
  }

  String name() {
    return name;
  }

  static LogicalVolume fromPath(String path, ProgramRunner programRunner)
      throws IOException, InterruptedException {
    String names =
        programRunner.run(
            "dmsetup",
            "info",
            "--columns",
            "--noheadings",
            "--separator=/",
            "--options=vg_name,lv_name",
            path);
    int slash = names.indexOf('/');
    return new LogicalVolume(names.substring(0, slash), names.substring(slash + 1), programRunner);
  }

  String fullName() {
    return group + "/" + name;
  }

  String path() {
    return "/dev/" + fullName();
  }

  LogicalVolume sibling(String other) {
    return new LogicalVolume(group, other, programRunner);
  }

  /** Empty unless this is a thin volume. */
  Optional<LogicalVolume> thinPool() throws IOException, InterruptedException {
    return matches("segtype=thin") ? Optional.of(sibling(queryField("pool_lv"))) : Optional.empty();
  }

  boolean isNearlyFull() throws IOException, InterruptedException {
    return matches("data_percent>=%1$d||metadata_percent>=%1$d".formatted(POOL_PERCENT_MAX));
  }

  /** Whether this is a non-thin snapshot that LVM has invalidated because it ran out of space. */
  boolean isInvalidatedSnapshot() throws IOException, InterruptedException {
    return matches("lv_snapshot_invalid=1");
  }

  private boolean matches(String selection) throws IOException, InterruptedException {
    return !programRunner
        .run("lvm", "lvs", "--noheadings", "--options=lv_name", "--select=" + selection, fullName())
        .isEmpty();
  }

  private String queryField(String field) throws IOException, InterruptedException {
    return programRunner.run("lvm", "lvs", "--noheadings", "--options=" + field, fullName());
  }
}

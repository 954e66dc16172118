package io.backstay.archive.export;

import io.backstay.model.Names;
import io.backstay.wire.Command;
import java.time.Instant;
import java.util.Objects;

/**
 * The durable description of one export.
 *
 * @param since time of the request
 */
record ExportEntry(
    String name, String volume, long gid, boolean writable, Instant since, Phase phase) {
  static final String HOLDER = "export/";

  /** Only open exports survive a restart. All others are removed at startup. */
  enum Phase {
    /** The hold is being taken and the files are being created. */
    OPENING,
    OPEN,
    /** The files are being deleted and the hold is being released. */
    CLOSING
  }

  ExportEntry {
    Names.requireValid("export", name);
    Names.requireValid("volume", volume);
    Objects.requireNonNull(since, "since");
    Objects.requireNonNull(phase, "phase");
  }

  static ExportEntry of(Command.OpenExport wanted, Instant now) {
    return new ExportEntry(
        wanted.name(), wanted.volume(), wanted.gid(), wanted.writable(), now, Phase.OPENING);
  }

  ExportEntry withPhase(Phase newPhase) {
    return new ExportEntry(name, volume, gid, writable, since, newPhase);
  }

  boolean matches(Command.OpenExport wanted) {
    return volume.equals(wanted.volume()) && gid == wanted.gid() && writable == wanted.writable();
  }

  String holder() {
    return HOLDER + name;
  }

  String description() {
    return "%s at gid %d, %s".formatted(volume, gid, writable ? "copy-on-write" : "read-only");
  }
}

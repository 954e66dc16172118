package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * What a storage server is asked to make of a virtual machine's backup. The definition is not part
 * of it: the server reads that from an archive. A {@link Grant} covers exactly one order.
 *
 * @param volume the volume of the VM's definition
 * @param storage the server on the host that gets the VM
 * @param name the name of a copy; empty for other purposes
 * @param at use the last complete moment up to this time; empty for the newest
 * @param archive read only from this archive; empty for any that has the moment
 * @param directory absolute path for the new disks; empty for the default
 * @param start whether the VM starts at once, before its data has arrived
 * @param lost the VM's own host, if an operator declares it lost
 * @param without targets of disks to leave out
 * @param format the format of the new disk files, "raw" or "qcow2"; empty for qcow2 if the original
 *     had that format, and otherwise raw
 * @param devices empty block devices to use instead of new files, by target
 * @param approved the host resources that the definition may use; see {@link
 *     VmRestorePreview#hostResources}
 * @param timeout how long a rehearsal waits for the guest; empty for the default
 */
@RecordBuilder
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record VmRestoreRequest(
    String volume,
    String storage,
    Purpose purpose,
    Optional<String> name,
    Optional<Instant> at,
    Optional<String> archive,
    Optional<String> directory,
    Boolean start,
    Optional<String> lost,
    List<String> without,
    Optional<String> format,
    Map<String, String> devices,
    List<String> approved,
    Optional<Duration> timeout) {
  /** The command in the {@link Grant}. */
  public static final String GRANT = "restore-vm";

  /** Which VM gets the restored disks. */
  public enum Purpose {
    /** The VM itself, with its UUID and MAC addresses, on its own host or another one. */
    ORIGINAL,
    /** A new VM whose network links are down. */
    COPY,
    /** A temporary VM without a network. */
    REHEARSAL
  }

  public VmRestoreRequest {
    Names.requireValidUnquarantined("volume", volume);
    Names.requireValid("server", storage);
    if (purpose == null)
      throw new IllegalArgumentException("'purpose' is missing: specify ORIGINAL or COPY");
    if (name.isPresent() != (purpose == Purpose.COPY))
      throw new IllegalArgumentException("a copy needs a name, and only a copy can have one");
    name.ifPresent(given -> Names.requireValidUnquarantined("VM", given));
    if (directory.filter(path -> !path.startsWith("/")).isPresent())
      throw new IllegalArgumentException("the directory is not absolute: " + directory.get());
    start = purpose == Purpose.REHEARSAL || Boolean.TRUE.equals(start);
    without = without == null ? List.of() : List.copyOf(without);
    format = format == null ? Optional.empty() : format;
    devices = devices == null ? Map.of() : Collections.unmodifiableMap(new TreeMap<>(devices));
    if (format.filter(given -> !given.matches("raw|qcow2")).isPresent())
      throw new IllegalArgumentException("the format must be raw or qcow2, not " + format.get());
    if (start && (!devices.isEmpty() || format.equals(Optional.of("raw"))))
      throw new IllegalArgumentException(
          "--start needs qcow2 files, so it cannot be combined with --device or --format raw");
    if (devices.values().stream().anyMatch(path -> !path.startsWith("/")))
      throw new IllegalArgumentException("the path of a device must be absolute");
    approved = approved == null ? List.of() : List.copyOf(approved);
  }

  public static VmRestoreRequestBuilder builder() {
    return VmRestoreRequestBuilder.builder();
  }

  public VmRestoreRequestBuilder toBuilder() {
    return VmRestoreRequestBuilder.builder(this);
  }

  public String sourceVolumePrefix() {
    return VmVolumes.prefixOf(volume);
  }
}

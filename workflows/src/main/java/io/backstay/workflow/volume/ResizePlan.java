package io.backstay.workflow.volume;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.SizeChange;
import io.backstay.model.VolumeKind;
import io.backstay.policy.Plan;
import io.backstay.seam.DeviceFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wlog.LogLayout;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The new record of a volume, and the servers that must apply it, in order. Archives come first, so
 * that they never receive a larger image than they expect; then the standbys (rule R8) and the
 * storage server (rule L9). An interrupted resize leaves the archives with a larger size than the
 * volume. This is harmless: the next run completes the resize, or rolls the archives back to the
 * actual size.
 *
 * @param record the record with the new size
 * @param formerBytes previous size, as seen by clients
 * @param servers servers that do not use the new record yet; empty if the volume already has the
 *     new size everywhere
 */
public record ResizePlan(Head head, ProtectionRecord record, long formerBytes, List<String> servers)
    implements Plan {

  /** States in which a storage server can enlarge a volume. */
  private static final List<String> READY = List.of("READY", "SYNC_READY", "TARGET");

  public ResizePlan {
    servers = List.copyOf(servers);
  }

  /**
   * The current state.
   *
   * @param given the volume's device, if the user provided it; empty for a file that the storage
   *     server created, because such a file grows with the volume
   * @param at the volume's facts by server; servers that do not know the volume are omitted
   */
  public record Found(Optional<DeviceFacts> given, Map<String, Reply.VolumeFacts> at) {}

  /**
   * @param record from the catalog
   * @throws RefusedException {@code bad-input}, {@code would-shrink}, {@code too-small}, {@code
   *     wrong-state} or {@code starting}
   */
  public static ResizePlan choose(Head head, ProtectionRecord record, long sizeBytes, Found found)
      throws RefusedException {
    List<String> all =
        Stream.concat(record.copies().stream(), record.storages().reversed().stream()).toList();
    requireBlocks(record, sizeBytes);
    for (String server : all) requireThere(record, server, found.at().get(server), sizeBytes);
    Reply.VolumeFacts source = found.at().get(record.storage());
    SizeChange change = new SizeChange(record.volume(), source.sizeBytes(), sizeBytes);
    change.requireGrowth();
    if (found.given().isPresent())
      change.requireRoom(found.given().get().path(), found.given().get().sizeBytes());
    requireServed(record, source, change);
    ProtectionRecord next = record.sizeBytes() == sizeBytes ? record : record.withSize(sizeBytes);
    return new ResizePlan(
        head,
        next,
        source.sizeBytes(),
        all.stream().filter(server -> !goesBy(next, found.at().get(server))).toList());
  }

  /**
   * Plans to enlarge a plain volume whose source file, such as a VM disk image, has grown since the
   * last backup. Replicas get the new size together with the replicated backup.
   *
   * @param servers servers that take part in the backup: the archive, then the storage server
   * @param source the file or device at the path of the source
   * @return empty if the size is unchanged, or if an operator has to check the source
   */
  public static Optional<ResizePlan> following(
      Head head,
      ProtectionRecord record,
      List<String> servers,
      Reply.DeviceFound source,
      Map<String, Reply.VolumeFacts> at) {
    long sizeBytes = source.facts().sizeBytes();
    boolean isLonger =
        source.facts().kind() == DeviceFacts.Kind.FILE
            && record.source().isSame(source.source())
            && sizeBytes >= record.sizeBytes()
            && sizeBytes % SizeChange.SECTOR_BYTES == 0;
    if (!isLonger || !at.keySet().containsAll(servers)) return Optional.empty();
    ProtectionRecord next = record.sizeBytes() == sizeBytes ? record : record.withSize(sizeBytes);
    List<String> behind =
        servers.stream().filter(server -> at.get(server).sizeBytes() != sizeBytes).toList();
    long former = at.get(record.storage()).sizeBytes();
    return behind.isEmpty()
        ? Optional.empty()
        : Optional.of(new ResizePlan(head, next, former, behind));
  }

  private static boolean goesBy(ProtectionRecord record, Reply.VolumeFacts facts) {
    return facts.recordVersion() == record.version() && facts.sizeBytes() == record.sizeBytes();
  }

  private static void requireBlocks(ProtectionRecord record, long sizeBytes)
      throws RefusedException {
    if (record.kind() != VolumeKind.LOGGED || sizeBytes % LogLayout.LOG_BLOCK == 0) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT,
                "the size of a logged volume must be a multiple of " + LogLayout.LOG_BLOCK)
            .attempted(new SizeChange(record.volume(), record.sizeBytes(), sizeBytes).attempted())
            .found("%d bytes".formatted(sizeBytes))
            .next(
                "give it %d"
                    .formatted((sizeBytes / LogLayout.LOG_BLOCK + 1) * LogLayout.LOG_BLOCK)));
  }

  private static void requireThere(
      ProtectionRecord record, String server, Reply.VolumeFacts facts, long sizeBytes)
      throws RefusedException {
    if (facts != null) return;
    throw Plan.notAdded(
        server, new SizeChange(record.volume(), record.sizeBytes(), sizeBytes).attempted());
  }

  /** A volume can grow only while it is served. Checked before the archives are notified. */
  private static void requireServed(
      ProtectionRecord record, Reply.VolumeFacts source, SizeChange change)
      throws RefusedException {
    boolean logged = record.kind() == VolumeKind.LOGGED;
    if (READY.contains(source.state()) && (!logged || source.log().isPresent())) return;
    boolean opening =
        READY.contains(source.state())
            && source.troubles().stream()
                .allMatch(problem -> problem.kind() == ReportedProblem.Kind.OPENING);
    throw new RefusedException(
        Refusal.of(
                opening ? RefusalCode.STARTING : RefusalCode.WRONG_STATE,
                "the volume is not being served")
            .attempted(change.attempted())
            .found(
                "state %s, %s"
                    .formatted(
                        source.state(),
                        source.troubles().stream()
                            .findFirst()
                            .map(ReportedProblem::found)
                            .orElse("no trouble")))
            .next("see 'backstay volume show " + record.volume() + "'"));
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return record.storage();
  }

  @Override
  public String words() {
    return servers.isEmpty()
        ? "%s has %s already".formatted(volume(), Plan.bytes(formerBytes))
        : "resize %s from %s to %s on %s"
            .formatted(
                volume(),
                Plan.bytes(formerBytes),
                Plan.bytes(record.sizeBytes()),
                String.join(", ", servers));
  }
}

package io.backstay.workflow.volume;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.DeviceInfo;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The record of a volume with its new settings. The storage server applies the record and forwards
 * it to proxies and archives as soon as they are reachable.
 *
 * @param record the record with the new settings
 * @param changes differences from the previous record; empty if none
 * @param known whether {@link #server} and the recipients already use the record
 * @param recipients other servers that need the record at once: the archives and, after a move, the
 *     previous storage server; null for none
 * @param isNewThere whether the volume is new to the storage server; null for false
 */
public record SetVolumePlan(
    Head head,
    VolumeRecord record,
    List<VolumeLogSettings.Change> changes,
    boolean known,
    List<String> recipients,
    Boolean isNewThere)
    implements Plan {

  /** The setting in a change of the primary archive. */
  public static final String PRIMARY = "primary";

  private static final int CAPTURE_SECONDS_MIN = 2;

  public SetVolumePlan {
    changes = List.copyOf(changes);
    recipients = recipients == null ? List.of() : List.copyOf(recipients);
    isNewThere = Boolean.TRUE.equals(isNewThere);
  }

  /**
   * The storage server that reads paths on the given host.
   *
   * @param host empty for the volume's current host
   * @throws BackstayException {@code unknown-server}, or {@code unsupported} for a logged volume on
   *     another host
   */
  public static String storageOnHost(CatalogView view, VolumeRecord record, Optional<String> host)
      throws BackstayException {
    if (host.isEmpty() || view.findServer(record.storage()).map(ServerRecord::host).equals(host))
      return record.storage();
    if (record.kind() == VolumeKind.LOGGED)
      throw ErrorCode.UNSUPPORTED
          .exception("a logged volume can move to another host only through a standby")
          .attempted("move %s to %s".formatted(record.volume(), host.get()))
          .next("see: backstay volume standby add --help");
    return view.servers(Role.STORAGE).stream()
        .filter(server -> server.host().equals(host.get()))
        .map(ServerRecord::name)
        .sorted()
        .findFirst()
        .orElseThrow(() ->
            ErrorCode.UNKNOWN_SERVER
                .exception("there is no storage server on " + host.get())
                .attempted("move %s to %s".formatted(record.volume(), host.get()))
                .next("add one: backstay host invite %s --storages 1".formatted(host.get())));
  }

  /**
   * @param record from the catalog
   * @param source the storage server's facts about the volume; empty if the volume is unknown there
   * @throws BackstayException {@code needs-log}, {@code unknown-server} or {@code wrong-state}
   */
  public static SetVolumePlan choose(
      Head head,
      CatalogView view,
      VolumeRecord record,
      VolumeLogSettings.Update update,
      Optional<Reply.VolumeInfo> source)
      throws BackstayException {
    ArchiveSelector.requireLoggedVolume(record, "change the log settings of");
    if (update.cutSeconds().equals(Optional.of(0)))
      throw ErrorCode.BAD_INPUT
          .exception("a logged volume needs a cut interval")
          .next("specify a time, such as 5s");
    if (update.proxies().isPresent())
      new ServerResolver(view).byNames(update.proxies().get(), Role.PROXY);
    if (source.isEmpty())
      throw Plan.incompleteVolumeAddError(
          record.storage(), "change the settings of " + record.volume());
    VolumeLogSettings before = VolumeLogSettings.of(record);
    VolumeLogSettings after = before.with(update);
    VolumeRecord next = after.equals(before) ? record : after.applyTo(record);
    return new SetVolumePlan(
        head,
        next,
        before.changesTo(after),
        source.get().recordVersion() == next.version(),
        null,
        null);
  }

  /**
   * Plans turning sharing on or off. The archives carry it out, so all of them get the record.
   *
   * @param info the replies of the volume's archives and storage server, by server
   * @throws BackstayException {@code wrong-state} if the volume was not added completely
   */
  public static SetVolumePlan forSharing(
      Head head, VolumeRecord record, boolean isAllowed, Map<String, Reply.VolumeInfo> info)
      throws BackstayException {
    String last = lastRecipient(record);
    if (!info.containsKey(last))
      throw Plan.incompleteVolumeAddError(last, "change the settings of " + record.volume());
    boolean isSame = record.allowsSharing() == isAllowed;
    VolumeRecord next = isSame ? record : record.withSharing(isAllowed);
    var change =
        new VolumeLogSettings.Change("share", isAllowed ? "no" : "yes", isAllowed ? "yes" : "no");
    return new SetVolumePlan(
        head,
        next,
        isSame ? List.of() : List.of(change),
        info.values().stream().allMatch(volume -> volume.recordVersion() == next.version()),
        record.allArchivesExcept(last).stream().filter(info::containsKey).toList(),
        null);
  }

  /**
   * Plans switching the continuous backup of a VM on or off.
   *
   * @param record of the VM's definition
   * @param seconds the time between points; 0 for off
   */
  public static SetVolumePlan forCapture(
      Head head, VolumeRecord record, int seconds, Optional<Reply.VolumeInfo> source)
      throws BackstayException {
    requireCaptureSeconds(seconds);
    if (source.isEmpty())
      throw Plan.incompleteVolumeAddError(
          record.storage(), "change the settings of " + record.volume());
    int before = record.captureSeconds().orElse(0);
    VolumeRecord next = before == seconds ? record : record.withCaptureSeconds(seconds);
    var change =
        new VolumeLogSettings.Change("cut-interval", formatCapture(before), formatCapture(seconds));
    return new SetVolumePlan(
        head,
        next,
        before == seconds ? List.of() : List.of(change),
        source.get().recordVersion() == next.version(),
        null,
        null);
  }

  /**
   * @throws BackstayException {@code bad-input} if a VM cannot have points this often
   */
  public static void requireCaptureSeconds(int seconds) throws BackstayException {
    if (seconds == 0 || seconds >= CAPTURE_SECONDS_MIN) return;
    throw ErrorCode.BAD_INPUT
        .exception(
            "the cut interval of a VM must be at least %d seconds".formatted(CAPTURE_SECONDS_MIN))
        .found("each point briefly holds up the guest's writes")
        .next("use a longer --cut-interval");
  }

  private static String formatCapture(int seconds) {
    return seconds == 0 ? SetVolumeWorkflow.Input.NONE : seconds + "s";
  }

  /** A retired volume has no storage server. */
  private static String lastRecipient(VolumeRecord record) {
    return record.retired().isPresent() ? record.primary() : record.storage();
  }

  /**
   * Plans a move of the volume to another path or, for a plain volume, to another device.
   *
   * @param storage the server that reads the new path
   * @param found the file or device at the new path
   * @param info facts from the reachable servers that know the volume, by server
   * @param newPrimary see {@link #primaryAfterHostLoss}
   * @throws BackstayException {@code not-found}, {@code source-replaced}, {@code source-too-small}
   *     or {@code wrong-state}
   */
  public static SetVolumePlan forDeviceChange(
      Head head,
      VolumeRecord record,
      String storage,
      Reply.DeviceFound found,
      Map<String, Reply.VolumeInfo> info,
      Optional<String> newPrimary)
      throws BackstayException {
    String path = found.info().path();
    String attempted = "use %s for %s".formatted(path, record.volume());
    Optional<Reply.VolumeInfo> source = Optional.ofNullable(info.get(storage));
    if (source.isEmpty() && record.kind() == VolumeKind.LOGGED)
      throw Plan.incompleteVolumeAddError(storage, attempted);
    if (found.info().kind() == DeviceInfo.Kind.ABSENT)
      throw ErrorCode.NOT_FOUND
          .exception("there is no such file or device")
          .attempted(attempted)
          .found("nothing exists at %s on server %s".formatted(path, storage))
          .next("specify the path of the volume's file or block device");
    if (found.info().sizeBytes() < record.sizeBytes())
      throw ErrorCode.SOURCE_TOO_SMALL
          .exception("the device is smaller than the volume")
          .attempted(attempted)
          .found(
              "%d bytes, but the volume needs %d"
                  .formatted(found.info().sizeBytes(), record.sizeBytes()))
          .next("if this is a different volume, add it under a different name");
    // Refuse early: the storage server would refuse only after the catalog has stored the record.
    if (record.kind() == VolumeKind.PLAIN && found.user().isPresent())
      throw ErrorCode.IN_USE
          .exception("%s is %s".formatted(path, found.user().get()))
          .attempted(attempted)
          .found("it is " + found.user().get())
          .next("specify the path of the volume's own file or device");
    // A logged volume cannot change devices: only its device and log have the clients' writes.
    if (record.kind() == VolumeKind.LOGGED && !isSameDevice(record, found))
      throw ErrorCode.SOURCE_REPLACED
          .exception("this is not the volume's device")
          .attempted(attempted)
          .found("%s, expected %s".formatted(found.source(), record.source()))
          .next("attach the volume's original device at this path");
    boolean same =
        storage.equals(record.storage())
            && path.equals(record.device())
            && found.source().equals(record.source());
    VolumeRecord next =
        same ? record : record.withSource(path, found.source()).withStorage(storage);
    List<VolumeLogSettings.Change> changes = new ArrayList<>();
    if (!same)
      changes.add(new VolumeLogSettings.Change("device", description(record), description(next)));
    if (newPrimary.isPresent()) {
      next = next.withPrimary(newPrimary.get()).withVersion(record.version() + 1);
      changes.add(new VolumeLogSettings.Change(PRIMARY, record.primary(), next.primary()));
    }
    long version = next.version();
    Set<String> recipients = new TreeSet<>();
    if (source.isEmpty() || !storage.equals(record.storage())) {
      recipients.addAll(info.keySet());
      recipients.add(next.primary());
      recipients.remove(storage);
    }
    boolean known = source.filter(volumeInfo -> volumeInfo.recordVersion() == version).isPresent();
    return new SetVolumePlan(head, next, changes, known, List.copyOf(recipients), source.isEmpty());
  }

  /**
   * The archive that takes over when a VM's disk leaves a lost host, if the primary archive was on
   * that host too. Neither change could be made first, because each waits for the server that the
   * other one replaces. No point is deleted.
   */
  public static Optional<String> primaryAfterHostLoss(
      CatalogView view, VolumeRecord record, String storage, Map<String, Reply.VolumeInfo> info) {
    boolean isLost =
        record.source().vmId().isPresent()
            && !storage.equals(record.storage())
            && !info.containsKey(record.storage())
            && !info.containsKey(record.primary())
            && view.findServer(record.primary())
                .map(ServerRecord::host)
                .equals(view.findServer(record.storage()).map(ServerRecord::host));
    if (!isLost) return Optional.empty();

    return record.allArchives().stream()
        .filter(info::containsKey)
        .max(
            Comparator.comparing(archive ->
                OverdueChecker.newestRestorableTime(info.get(archive)).orElse(Instant.MIN)));
  }

  /**
   * Checks that every recipient has responded. Otherwise the run would store the new record and
   * then wait for a server that may never return.
   *
   * @throws BackstayException {@code unreachable}; planning is then retried
   */
  public void requireReachableRecipients(Set<String> reachable) throws BackstayException {
    for (String recipient : recipients)
      if (!reachable.contains(recipient))
        throw ErrorCode.UNREACHABLE
            .exception(recipient + " does not respond")
            .attempted("move %s to %s".formatted(volume(), server()))
            .found("its archives are " + String.join(", ", record.allArchives()))
            .next("start the volume's archives; the move then continues");
  }

  private static boolean isSameDevice(VolumeRecord record, Reply.DeviceFound found) {
    String device = record.source().device();
    return !device.isEmpty() && device.equals(found.source().device());
  }

  private static String description(VolumeRecord record) {
    return "%s at %s (%s)".formatted(record.device(), record.storage(), record.source());
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return lastRecipient(record);
  }

  @Override
  public String description() {
    if (changes.isEmpty())
      return known
          ? "%s already has these settings".formatted(volume())
          : "%s will use version %d of its record".formatted(volume(), record.version());
    return "set %s of %s"
        .formatted(
            changes.stream()
                .map(change ->
                    "%s from %s to %s".formatted(change.setting(), change.from(), change.to()))
                .collect(Collectors.joining("; ")),
            volume());
  }
}

package io.backstay.client.vm;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.file.FileClient;
import io.backstay.client.point.LocatedPoint;
import io.backstay.client.point.PointBrowser;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.workflow.core.PointSelector;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Finds a virtual machine's volumes by the name that an operator knows, even if its host is lost.
 * The names of the volumes alone do not identify a VM: it may have been renamed, and several names
 * map to the same prefix.
 */
final class VmNameResolver {
  /** libvirt writes the name first. */
  private static final int PREFIX_BYTES = 4096;

  private static final Pattern NAME = Pattern.compile("<name>([^<]*)</name>");

  private final ClientConnection connection;
  private final GroupVmInventory inventory;
  private final Optional<String> lost;

  /**
   * @param lost a host whose archives are not asked
   */
  VmNameResolver(ClientConnection connection, GroupVmInventory inventory, Optional<String> lost) {
    this.connection = connection;
    this.inventory = inventory;
    this.lost = lost;
  }

  /**
   * By UUID, by the name on its host, or else by the name in its newest backup.
   *
   * @throws BackstayException {@code not-found}, or {@code bad-input} if the name is ambiguous
   */
  VmVolumes resolveVolumes(String name) throws BackstayException, InterruptedException {
    Map<String, VmVolumes> known = inventory.volumes();
    List<VmVolumes> found =
        known.values().stream().filter(volumes -> volumes.vmUuid().equals(name)).toList();
    if (found.isEmpty())
      found =
          inventory.findByName(name).stream()
              .map(vm -> known.get(vm.vm().prefix()))
              .filter(Objects::nonNull)
              .distinct()
              .toList();
    Map<Boolean, List<VmVolumes>> likely =
        known.values().stream()
            .collect(
                Collectors.partitioningBy(volumes ->
                    VmVolumes.candidatePrefixes(name, volumes.vmUuid())
                        .contains(volumes.prefix())));
    if (found.isEmpty()) found = findByName(name, likely.get(true));
    // A VM that was renamed, and that no host can tell about.
    if (found.isEmpty())
      found =
          findByName(name, likely.get(false).stream().filter(volumes -> !isSeen(volumes)).toList());
    // What 'doctor' calls the VM, unless that is now the name of another one.
    if (found.isEmpty() && inventory.findByName(name).isEmpty() && known.containsKey(name))
      return known.get(name);
    if (found.size() == 1) return found.getFirst();
    List<String> candidates =
        (found.isEmpty() ? known.values() : found)
            .stream()
                .map(volumes -> "%s (%s)".formatted(volumes.prefix(), volumes.vmUuid()))
                .toList();
    throw new BackstayException(
        (found.isEmpty()
                ? ErrorInfo.of(
                    ErrorCode.NOT_FOUND,
                    "there is no backup of a virtual machine named '%s'".formatted(name))
                : ErrorInfo.of(
                    ErrorCode.BAD_INPUT,
                    "several virtual machines were backed up under the name '%s'".formatted(name)))
            .found(
                candidates.isEmpty()
                    ? "no virtual machine has been added"
                    : Names.formatFirstFew(candidates))
            .next("specify the UUID instead of the name; see: backstay vm list"));
  }

  private boolean isSeen(VmVolumes volumes) {
    return Optional.ofNullable(inventory.replies().get(volumes.storageServer()))
        .flatMap(all -> all.find(volumes.vmUuid()))
        .isPresent();
  }

  private List<VmVolumes> findByName(String name, List<VmVolumes> candidates)
      throws InterruptedException {
    List<VmVolumes> found = new ArrayList<>();
    for (VmVolumes volumes : candidates)
      if (name(volumes).equals(Optional.of(name))) found.add(volumes);
    return found;
  }

  /** The name in the newest definition; empty if no archive can supply one. */
  private Optional<String> name(VmVolumes volumes) throws InterruptedException {
    VolumeRecord record = volumes.definition();
    for (String archive : record.allArchives()) {
      if (lost.equals(Optional.of(inventory.host(archive)))) continue;
      try {
        ChosenPoint newest =
            new PointBrowser(connection.serverRpc(), archive, record.volume())
                .resolvePoint(new PointSelector(null, null, null, null).toQuery(record));
        var point =
            new LocatedPoint(
                record.volume(),
                new RestoreArchiveChoice(archive, Optional.empty(), Optional.empty()),
                newest);
        PrefixBuffer prefixBuffer = new PrefixBuffer();
        new FileClient(connection).download(point, (_, _) -> prefixBuffer);
        return NAME.matcher(prefixBuffer.toString(StandardCharsets.UTF_8))
            .results()
            .findFirst()
            .map(name -> unescape(name.group(1)));
      } catch (BackstayException | IOException e) {
        // Try the next archive, which may also have the VM's definition.
      }
    }
    return Optional.empty();
  }

  private static String unescape(String xml) {
    return xml.replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&apos;", "'")
        .replace("&quot;", "\"")
        .replace("&amp;", "&");
  }

  private static final class PrefixBuffer extends ByteArrayOutputStream {
    @Override
    public synchronized void write(byte[] bytes, int from, int length) {
      super.write(bytes, from, Math.clamp(PREFIX_BYTES - size(), 0, length));
    }
  }
}

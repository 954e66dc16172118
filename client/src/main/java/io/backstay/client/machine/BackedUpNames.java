package io.backstay.client.machine;

import io.backstay.client.connection.Connection;
import io.backstay.client.file.FileClient;
import io.backstay.client.point.ArchivePoints;
import io.backstay.client.point.FoundPoint;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointSource;
import io.backstay.workflow.core.WhichPoint;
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
 *
 * @param lost a host whose archives are not asked
 */
record BackedUpNames(Connection connection, Hosts hosts, Optional<String> lost) {
  /** libvirt writes the name first. */
  private static final int BEGINNING_BYTES = 4096;

  private static final Pattern NAME = Pattern.compile("<name>([^<]*)</name>");

  /**
   * By UUID, by the name on its host, or else by the name in its newest backup.
   *
   * @throws RefusedException {@code not-found}, or {@code bad-input} if the name is ambiguous
   */
  MachineVolumes find(String name) throws RefusedException, InterruptedException {
    Map<String, MachineVolumes> known = hosts.volumes();
    List<MachineVolumes> found =
        known.values().stream().filter(one -> one.uuid().equals(name)).toList();
    if (found.isEmpty())
      found =
          hosts.named(name).stream()
              .map(one -> known.get(one.machine().prefix()))
              .filter(Objects::nonNull)
              .distinct()
              .toList();
    Map<Boolean, List<MachineVolumes>> likely =
        known.values().stream()
            .collect(
                Collectors.partitioningBy(
                    one -> MachineVolumes.prefixesFor(name, one.uuid()).contains(one.prefix())));
    if (found.isEmpty()) found = called(name, likely.get(true));
    // A VM that was renamed, and that no host can tell about.
    if (found.isEmpty())
      found = called(name, likely.get(false).stream().filter(one -> !isSeen(one)).toList());
    // What 'doctor' calls the VM, unless that is now the name of another one.
    if (found.isEmpty() && hosts.named(name).isEmpty() && known.containsKey(name))
      return known.get(name);
    if (found.size() == 1) return found.getFirst();
    List<String> candidates =
        (found.isEmpty() ? known.values() : found)
            .stream().map(one -> "%s (%s)".formatted(one.prefix(), one.uuid())).toList();
    throw new RefusedException(
        (found.isEmpty()
                ? Refusal.of(
                    RefusalCode.NOT_FOUND,
                    "there is no backup of a virtual machine named '%s'".formatted(name))
                : Refusal.of(
                    RefusalCode.BAD_INPUT,
                    "several virtual machines were backed up under the name '%s'".formatted(name)))
            .found(
                candidates.isEmpty() ? "no virtual machine has been added" : Names.some(candidates))
            .next("specify the UUID instead of the name; see: backstay vm list"));
  }

  private boolean isSeen(MachineVolumes volumes) {
    return Optional.ofNullable(hosts.heard().get(volumes.storage()))
        .flatMap(all -> all.find(volumes.uuid()))
        .isPresent();
  }

  private List<MachineVolumes> called(String name, List<MachineVolumes> candidates)
      throws InterruptedException {
    List<MachineVolumes> found = new ArrayList<>();
    for (MachineVolumes one : candidates) if (name(one).equals(Optional.of(name))) found.add(one);
    return found;
  }

  /** The name in the newest definition; empty if no archive can supply one. */
  private Optional<String> name(MachineVolumes volumes) throws InterruptedException {
    ProtectionRecord record = volumes.definition();
    for (String archive : record.copies()) {
      if (lost.equals(Optional.of(hosts.host(archive)))) continue;
      try {
        ChosenPoint newest =
            new ArchivePoints(connection.servers(), archive, record.volume())
                .choose(new WhichPoint(null, null, null, null).wanted(record));
        var point =
            new FoundPoint(
                record.volume(),
                new PointSource(archive, Optional.empty(), Optional.empty()),
                newest);
        Beginning beginning = new Beginning();
        new FileClient(connection).download(point, (_, _) -> beginning);
        return NAME.matcher(beginning.toString(StandardCharsets.UTF_8))
            .results()
            .findFirst()
            .map(name -> unescaped(name.group(1)));
      } catch (RefusedException | IOException e) {
        // Another archive may have it.
      }
    }
    return Optional.empty();
  }

  private static String unescaped(String xml) {
    return xml.replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&apos;", "'")
        .replace("&quot;", "\"")
        .replace("&amp;", "&");
  }

  private static final class Beginning extends ByteArrayOutputStream {
    @Override
    public synchronized void write(byte[] bytes, int from, int length) {
      super.write(bytes, from, Math.clamp(BEGINNING_BYTES - size(), 0, length));
    }
  }
}

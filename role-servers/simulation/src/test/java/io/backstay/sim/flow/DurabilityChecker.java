package io.backstay.sim.flow;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.diffs.BundleReader;
import io.backstay.archive.diffs.BundleTable;
import io.backstay.archive.diffs.ChainReadCache;
import io.backstay.chain.BundleName;
import io.backstay.chain.Diff;
import io.backstay.model.Cut;
import io.backstay.platform.Directory;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedServer;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Inspects the disks to locate each part of a volume's history (invariant 4): if the storage has
 * released a part, or a proxy has had it, then each archive has it, or a proxy will still send it
 * there.
 */
final class DurabilityChecker {
  /** Larger jumps between gids come from skipping gids before a change of target. */
  private static final long GIDS_MAX = 1L << 24;

  private final SimulatedGroup group;
  private final List<FlowVolumeModel> volumes;
  private final Map<String, Map<Integer, NavigableSet<Long>>> once = new HashMap<>();
  private final Set<String> known = new HashSet<>();
  private final ChainReadCache bundleMemory = new ChainReadCache();

  /** Cached results by file name, because they are needed often. */
  private final Map<String, Optional<Diff>> diffs = new HashMap<>();

  private final Map<String, Optional<String>> sidecarGids = new HashMap<>();

  /** By volume and session: diffs that may have been lost together with a proxy's disk. */
  private final Map<String, NavigableSet<Long>> lost = new HashMap<>();

  /** By volume and session: diffs that an offline archive will get by a replication (rule R4). */
  private final Map<String, NavigableSet<Long>> leftBehind = new HashMap<>();

  /** The data of one volume at one server: for each session, the gids whose diffs it has. */
  private static final class StoredGids {
    private final Map<Integer, NavigableSet<Long>> steps = new TreeMap<>();

    /** The archive follows this session and accepts no diffs of earlier ones. */
    private int follows;

    /** The images contain everything up to these gids. */
    private final Map<Integer, Long> images = new TreeMap<>();

    private NavigableSet<Long> of(int session) {
      return steps.computeIfAbsent(session, _ -> new TreeSet<>());
    }
  }

  DurabilityChecker(SimulatedGroup group, List<FlowVolumeModel> volumes) {
    this.group = group;
    this.volumes = volumes;
  }

  /**
   * Called before the proxy loses its disk. Diffs that only this proxy has are lost, unless the
   * volume's storage still has their log because it waits for the archives (rule X1).
   */
  void beforeDiskLoss(SimulatedServer proxy) throws IOException {
    for (FlowVolumeModel volume : volumes) {
      // This includes diffs that also exist elsewhere, because they may not be durable there yet.
      diffs(volume, proxy, "spool")
          .steps
          .forEach((session, steps) -> {
            lost(volume, session).addAll(steps);
            // The storage either has the log or has released it. Checking starts afresh from here.
            if (volume.waitsForArchives()) once(volume, session).removeAll(steps);
          });
    }
  }

  private NavigableSet<Long> once(FlowVolumeModel volume, int session) {
    return once.computeIfAbsent(volume.name(), _ -> new TreeMap<>())
        .computeIfAbsent(session, _ -> new TreeSet<>());
  }

  private NavigableSet<Long> lost(FlowVolumeModel volume, int session) {
    return lost.computeIfAbsent(volume.name() + " " + session, _ -> new TreeSet<>());
  }

  /** Diffs of this session that may be lost although all servers worked correctly. */
  NavigableSet<Long> possiblyLostGids(FlowVolumeModel volume, int session) {
    NavigableSet<Long> left =
        leftBehind.getOrDefault(key(volume, session), Collections.emptyNavigableSet());
    if (volume.waitsForArchives() && !volume.gidHistoryOf(session).hasEnded(session)) return left;
    NavigableSet<Long> both = new TreeSet<>(lost(volume, session));
    both.addAll(left);
    return both;
  }

  void check() throws IOException {
    for (FlowVolumeModel volume : volumes) check(volume);
  }

  private void check(FlowVolumeModel volume) throws IOException {
    List<StoredGids> spools = new ArrayList<>();
    // A proxy that has left the volume no longer has to send its diffs (rule R9).
    for (String proxy : volume.record().shipping().orElseThrow().allProxies())
      spools.add(diffs(volume, group.server(proxy), "spool"));
    for (StoredGids spool : spools)
      spool.steps.forEach((session, steps) -> once(volume, session).addAll(steps));
    Map<Integer, NavigableSet<Long>> all =
        once.computeIfAbsent(volume.name(), _ -> new TreeMap<>());
    for (int session : List.copyOf(all.keySet())) {
      GidHistory generations = volume.gidHistoryOf(session);
      OptionalLong first = generations.firstGid(session);
      OptionalLong released = generations.releasedGid(session);
      if (first.isPresent() && released.isPresent())
        once(volume, session).addAll(between(first.getAsLong(), released.getAsLong()));
    }
    for (String archive : volume.record().archives()) {
      if (!volume.hasAlwaysReceivedLog(archive)) continue;
      StoredGids there = diffs(volume, group.server(archive), "diffs");
      images(volume, archive, there);
      for (Map.Entry<Integer, NavigableSet<Long>> entry : all.entrySet())
        require(volume, archive, entry.getKey(), entry.getValue(), there, spools);
    }
    for (String replica : volume.firstRecord().allArchives())
      diffs(volume, group.server(replica), "diffs");
  }

  /**
   * The gids after {@code from}, up to {@code to}. Empty if the two belong to different storages
   * (R8).
   */
  private static NavigableSet<Long> between(long from, long to) {
    NavigableSet<Long> steps = new TreeSet<>();
    if (to - from > GIDS_MAX) return steps;
    for (long gid = from + 1; gid <= to; gid++) steps.add(gid);
    return steps;
  }

  private void require(
      FlowVolumeModel volume,
      String archive,
      int session,
      NavigableSet<Long> steps,
      StoredGids there,
      List<StoredGids> spools)
      throws IOException {
    if (session < there.follows) return;
    NavigableSet<Long> missing =
        new TreeSet<>(steps.tailSet(there.images.getOrDefault(session, -1L), false));
    missing.removeAll(there.of(session));
    for (StoredGids spool : spools) missing.removeAll(spool.of(session));
    missing.removeAll(possiblyLostGids(volume, session));
    if (missing.isEmpty()) return;
    // The proxies no longer keep these diffs, and the other archive holds the point for the
    // replication (rule R4).
    if (isHeldFor(volume, archive)) {
      leftBehind.computeIfAbsent(key(volume, session), _ -> new TreeSet<>()).addAll(missing);
      return;
    }
    throw new InvariantViolation(
        "4",
        "the diffs of %s for gids %s of session %d are neither at %s, which has %s, nor at a proxy; released: %s"
            .formatted(
                volume.name(),
                missing,
                session,
                archive,
                there.of(session),
                volume.gidHistoryOf(session).releasedGid(session)));
  }

  private static String key(FlowVolumeModel volume, int session) {
    return volume.name() + " " + session;
  }

  private boolean isHeldFor(FlowVolumeModel volume, String archive) throws IOException {
    for (String other : volume.record().archives()) {
      Optional<JsonNode> meta =
          group.server(other).host().metadata("metadata", "volumes", volume.name());
      if (meta.isEmpty()) continue;
      for (JsonNode hold : meta.get().path("holds"))
        if (hold.path("operation").asText().equals("replica/" + archive)) return true;
    }
    return false;
  }

  /** Wdiffs with both their final name and their sidecar, and the members of bundles. */
  private StoredGids diffs(FlowVolumeModel volume, SimulatedServer server, String folder)
      throws IOException {
    StoredGids storedGids = new StoredGids();
    List<String> names = server.host().list("volumes", volume.name(), folder);
    Map<String, String> sidecars = new HashMap<>();
    for (String name : names)
      sidecarGids
          .computeIfAbsent(name, DiffSidecar::parseGidsFromFileName)
          .ifPresent(gids -> sidecars.put(gids, name));
    for (String name : names) {
      Optional<BundleName> bundle = BundleName.parse(name);
      if (bundle.isPresent())
        addMembers(volume, server, name, storedGids.of(bundle.get().session()));
      Optional<Diff> diff = diffs.computeIfAbsent(name, Diff::parseFileName);
      if (diff.isEmpty()) continue;
      String sidecar = sidecars.get(diff.get().formatGids());
      if (sidecar == null)
        throw new InvariantViolation("6", "%s at %s has no sidecar".formatted(name, server.name()));
      compare(volume, server, folder, sidecar);
      int session = Integer.parseInt(sidecar.substring(0, sidecar.indexOf('-')));
      storedGids.of(session).addAll(between(diff.get().from().begin(), diff.get().to().begin()));
    }
    return storedGids;
  }

  private void addMembers(
      FlowVolumeModel volume, SimulatedServer server, String bundle, Set<Long> gids)
      throws IOException {

    BundleTable table =
        server
            .host()
            .inspect(_ -> {
              Directory stored = server.host().volumeDirectory(volume.name()).child("diffs");
              try (BundleReader reader =
                  new BundleReader(stored.openDevice(bundle), bundleMemory)) {
                return reader.readTable();
              }
            });
    for (BundleTable.Member member : table.members()) {
      gids.addAll(between(member.fromGid(), member.toGid()));
      if (isNew(volume, server, member.sidecarName()))
        recordCuts(
            volume, server, DiffSidecar.decodeFile(member.sidecarName(), member.sidecarFile()));
    }
  }

  private boolean isNew(FlowVolumeModel volume, SimulatedServer server, String sidecar) {
    return known.add(server.name() + " " + volume.name() + " " + sidecar);
  }

  /** The cuts in the sidecar must match the storage's (rule M1). */
  private void compare(
      FlowVolumeModel volume, SimulatedServer server, String folder, String sidecar)
      throws IOException {
    if (!isNew(volume, server, sidecar)) return;
    byte[] bytes =
        server
            .host()
            .inspect(_ -> server.host().volumeDirectory(volume.name()).child(folder).read(sidecar));
    recordCuts(volume, server, DiffSidecar.decodeFile(sidecar, bytes));
  }

  private static void recordCuts(FlowVolumeModel volume, SimulatedServer server, DiffSidecar diff) {
    volume.recordCut(diff.begin(), server.name());
    for (Cut cut : diff.cuts()) volume.recordCut(cut, server.name());
  }

  /** Adds the history that the images contain, which needs no diffs. */
  private void images(FlowVolumeModel volume, String archive, StoredGids there) throws IOException {
    Optional<JsonNode> meta =
        group.server(archive).host().metadata("metadata", "volumes", volume.name());
    if (meta.isEmpty()) return;
    JsonNode sessions = meta.get().path("sessions");
    requireLater(archive, sessions);
    // After a full backup, the archive rejects the diffs of older sessions, even if retention later
    // removes that backup's image.
    there.follows = sessions.path("current").path("number").asInt();
    for (JsonNode image : meta.get().path("images")) {
      JsonNode base = image.path("base");
      if (base.isMissingNode() || base.isNull()) continue;
      int session = base.get("session").get("number").asInt();
      there.follows = Math.max(there.follows, session);
      there.images.merge(session, base.get("begin").get("gid").asLong(), Math::max);
    }
  }

  /** An archive accepts no data for a session that has ended (rule M2). */
  private static void requireLater(String archive, JsonNode sessions) {
    int current = sessions.path("current").path("number").asInt(-1);
    for (JsonNode pending : sessions.path("pending")) {
      if (pending.path("number").asInt() <= current)
        throw new InvariantViolation(
            "M2", "%s expects %s after %d".formatted(archive, pending, current));
    }
  }
}

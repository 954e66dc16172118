package io.backstay.workflow.verification;

import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.VolumeSpaceUsage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The copies that a scrub reads, in order.
 *
 * @param pools the archives whose pool is checked, too
 */
public record ScrubPlan(Head head, String volume, List<Copy> copies, Set<String> pools)
    implements Plan {
  /**
   * @param others the other archives of the volume, which may heal this copy
   * @param bytes its stored bytes, to weigh the progress; 0 if unknown
   */
  public record Copy(String volume, String archive, List<String> others, long bytes) {
    public Copy {
      others = List.copyOf(others);
    }

    @Override
    public String toString() {
      return volume + " on " + archive;
    }
  }

  public ScrubPlan {
    copies = List.copyOf(copies);
    pools = Set.copyOf(pools);
  }

  /**
   * @param volumes a name, or {@code *} for all volumes
   * @param archive empty for all archives of each volume
   */
  public static ScrubPlan choose(
      Head head, CatalogView view, String volumes, Optional<String> archive)
      throws BackstayException {
    if (archive.isPresent()) new ServerResolver(view).byName(archive.get(), Role.ARCHIVE);
    List<Copy> copies = new ArrayList<>();
    for (String name : ForEachPlan.matchingVolumes(view, volumes, view.volumes().keySet())) {
      VolumeRecord record = view.volumes().get(name);
      if (name.equals(volumes)) ArchiveSelector.select(view, record, archive);
      for (String candidate : record.allArchives())
        if (archive.orElse(candidate).equals(candidate))
          copies.add(new Copy(name, candidate, record.allArchivesExcept(candidate), 0));
    }
    return new ScrubPlan(head, volumes, copies, Set.of());
  }

  /** The archives that are read. */
  public List<String> archives() {
    return copies.stream().map(Copy::archive).distinct().toList();
  }

  /**
   * This plan with the amounts to read.
   *
   * @param stored the volumes of the archives that answer
   */
  public ScrubPlan withSizes(Map<String, Reply.Volumes> stored, Set<String> checkedPools) {
    List<Copy> weighed = new ArrayList<>();
    for (Copy copy : copies) {
      long bytes =
          Optional.ofNullable(stored.get(copy.archive()))
              .flatMap(all -> all.find(copy.volume()))
              .flatMap(Reply.VolumeInfo::archive)
              .flatMap(Reply.ArchiveVolumeInfo::space)
              .map(VolumeSpaceUsage::protectedBytes)
              .orElse(0L);
      weighed.add(new Copy(copy.volume(), copy.archive(), copy.others(), bytes));
    }
    return new ScrubPlan(head, volume, weighed, checkedPools);
  }

  /**
   * Bytes that checking this archive's pool reads: the size of its copies, or 0 if it has no pool.
   */
  public long poolBytes(String archive) {
    if (!pools.contains(archive)) return 0;
    return copies.stream()
        .filter(copy -> copy.archive().equals(archive))
        .mapToLong(Copy::bytes)
        .sum();
  }

  public long totalBytes() {
    return copies.stream().mapToLong(Copy::bytes).sum()
        + pools.stream().mapToLong(this::poolBytes).sum();
  }

  @Override
  public String server() {
    return copies.isEmpty() ? "" : copies.getFirst().archive();
  }

  @Override
  public String description() {
    return "scrub " + Names.formatFirstFew(copies.stream().map(Copy::toString).toList());
  }
}

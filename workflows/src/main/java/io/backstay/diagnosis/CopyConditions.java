package io.backstay.diagnosis;

import io.backstay.diagnosis.VolumeCopy.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The condition of each copy of one volume.
 *
 * @param catchingUp archives whose missing data is still on a reachable proxy
 * @param newestArchive the archive with the newest point; empty if no reachable archive has any
 */
public record CopyConditions(
    Map<VolumeCopy, CopyCondition> copies, Set<String> catchingUp, Optional<String> newestArchive) {

  public CopyConditions {
    copies = new TreeMap<>(copies);
    catchingUp = Set.copyOf(catchingUp);
  }

  public CopyCondition conditionOf(VolumeCopy copy) {
    return copies.getOrDefault(copy, CopyCondition.HEALTHY);
  }

  CopyCondition conditionOf(Kind kind) {
    for (Map.Entry<VolumeCopy, CopyCondition> entry : copies.entrySet())
      if (entry.getKey().kind() == kind) return entry.getValue();
    return CopyCondition.HEALTHY;
  }

  /**
   * The unhealthy copies, in repair order. The volume's own data normally comes first. The primary
   * archive comes first if it can be refilled from another archive, for two reasons: a target
   * switch needs the primary's points, and missing points cannot be added after the backup that
   * follows a restore. However, a restore does not wait for a completely empty archive to be
   * refilled, which could take hours.
   */
  public List<VolumeCopy> unhealthyCopies(String primary) {
    List<VolumeCopy> findings = new ArrayList<>(copies.keySet());
    findings.removeIf(
        copy -> conditionOf(copy) == CopyCondition.HEALTHY || copy.kind() == Kind.RECORD);
    VolumeCopy archive = new VolumeCopy(Kind.ARCHIVE, primary);
    boolean isFirst =
        findings.contains(archive)
            && RemedySelector.choose(this, archive).kind() == RemedyKind.REPLICATE
            && (conditionOf(archive).hasPoints()
                || RemedySelector.choose(this, findings.getFirst()).kind() != RemedyKind.RESTORE);
    // The first backup must go to the primary archive, from which the others get it.
    boolean isNew =
        findings.stream().allMatch(copy -> conditionOf(copy) == CopyCondition.INCOMPLETE);
    if ((isFirst || isNew) && findings.remove(archive)) findings.addFirst(archive);
    return findings;
  }

  Stream<VolumeCopy> copiesOfKind(Kind kind) {
    return copies.keySet().stream().filter(copy -> copy.kind() == kind);
  }

  /** The first matching copy of the given kind, other than the copy passed as {@code than}. */
  Optional<VolumeCopy> findOtherCopy(VolumeCopy than, Kind kind, Predicate<CopyCondition> wanted) {
    for (Map.Entry<VolumeCopy, CopyCondition> entry : copies.entrySet()) {
      VolumeCopy copy = entry.getKey();
      if (copy.kind() == kind && !copy.equals(than) && wanted.test(entry.getValue()))
        return Optional.of(copy);
    }
    return Optional.empty();
  }

  Optional<VolumeCopy> findUnreachable(Collection<Kind> kinds) {
    for (Map.Entry<VolumeCopy, CopyCondition> entry : copies.entrySet())
      if (entry.getValue() == CopyCondition.UNREACHABLE && kinds.contains(entry.getKey().kind()))
        return Optional.of(entry.getKey());
    return Optional.empty();
  }

  /** Treats the catalog's record as healthy, because other servers have copies of it. */
  public CopyConditions withHealthyCatalogRecord() {
    Map<VolumeCopy, CopyCondition> left = new TreeMap<>(copies);
    left.replaceAll(
        (copy, condition) -> copy.kind() == Kind.RECORD ? CopyCondition.HEALTHY : condition);
    return new CopyConditions(left, catchingUp, newestArchive);
  }

  /** The conditions that would apply if this server were permanently lost. */
  public CopyConditions withServerLost(String server) {
    Map<VolumeCopy, CopyCondition> left = new TreeMap<>(copies);
    left.replaceAll((copy, condition) ->
        copy.server().equals(server) && condition == CopyCondition.UNREACHABLE
            ? CopyCondition.LOST
            : condition);
    return new CopyConditions(left, catchingUp, newestArchive);
  }
}

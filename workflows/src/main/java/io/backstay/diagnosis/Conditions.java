package io.backstay.diagnosis;

import io.backstay.diagnosis.Copy.Kind;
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
 * @param coming archives whose missing data is still on a reachable proxy
 * @param newest the archive with the newest point; empty if no reachable archive has any
 */
public record Conditions(Map<Copy, Condition> copies, Set<String> coming, Optional<String> newest) {

  public Conditions {
    copies = new TreeMap<>(copies);
    coming = Set.copyOf(coming);
  }

  public Condition of(Copy copy) {
    return copies.getOrDefault(copy, Condition.FINE);
  }

  Condition of(Kind kind) {
    for (Map.Entry<Copy, Condition> one : copies.entrySet())
      if (one.getKey().kind() == kind) return one.getValue();
    return Condition.FINE;
  }

  /**
   * The unhealthy copies, in repair order. The volume's own data normally comes first. The primary
   * archive comes first if it can be refilled from another archive, for two reasons: a target
   * switch needs the primary's points, and missing points cannot be added after the backup that
   * follows a restore. However, a restore does not wait for a completely empty archive to be
   * refilled, which could take hours.
   */
  public List<Copy> findings(String primary) {
    List<Copy> findings = new ArrayList<>(copies.keySet());
    findings.removeIf(copy -> of(copy) == Condition.FINE || copy.kind() == Kind.RECORD);
    Copy archive = new Copy(Kind.ARCHIVE, primary);
    boolean isFirst =
        findings.contains(archive)
            && Ways.choose(this, archive).way() == Way.REPLICATE
            && (of(archive).hasPoints()
                || Ways.choose(this, findings.getFirst()).way() != Way.RESTORE);
    if (isFirst && findings.remove(archive)) findings.addFirst(archive);
    return findings;
  }

  Stream<Copy> all(Kind kind) {
    return copies.keySet().stream().filter(copy -> copy.kind() == kind);
  }

  /** The first matching copy of the given kind, other than the copy passed as {@code than}. */
  Optional<Copy> other(Copy than, Kind kind, Predicate<Condition> wanted) {
    for (Map.Entry<Copy, Condition> one : copies.entrySet()) {
      Copy copy = one.getKey();
      if (copy.kind() == kind && !copy.equals(than) && wanted.test(one.getValue()))
        return Optional.of(copy);
    }
    return Optional.empty();
  }

  Optional<Copy> away(Collection<Kind> kinds) {
    for (Map.Entry<Copy, Condition> one : copies.entrySet())
      if (one.getValue() == Condition.AWAY && kinds.contains(one.getKey().kind()))
        return Optional.of(one.getKey());
    return Optional.empty();
  }

  /** Treats the catalog's record as healthy, because other servers have copies of it. */
  public Conditions withRecord() {
    Map<Copy, Condition> left = new TreeMap<>(copies);
    left.replaceAll((copy, condition) -> copy.kind() == Kind.RECORD ? Condition.FINE : condition);
    return new Conditions(left, coming, newest);
  }

  /** The conditions that would apply if this server were permanently lost. */
  public Conditions without(String server) {
    Map<Copy, Condition> left = new TreeMap<>(copies);
    left.replaceAll((copy, condition) ->
        copy.server().equals(server) && condition == Condition.AWAY ? Condition.LOST : condition);
    return new Conditions(left, coming, newest);
  }
}

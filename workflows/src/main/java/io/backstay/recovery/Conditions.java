package io.backstay.recovery;

import io.backstay.recovery.Copy.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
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
 * @param coming archives whose missing data a reachable proxy still has
 * @param newest the archive with the newest point; empty if no reachable archive has any
 */
public record Conditions(Map<Copy, Condition> copies, Set<String> coming, Optional<String> newest) {
  /** Used if it is not known which archive has the newest point. */
  Conditions(Map<Copy, Condition> copies, Set<String> coming) {
    this(
        copies,
        coming,
        new TreeMap<>(copies)
            .entrySet().stream()
                .filter(one -> one.getKey().kind() == Kind.ARCHIVE && one.getValue().hasPoints())
                .min(Comparator.comparing(one -> one.getValue() != Condition.FINE))
                .map(one -> one.getKey().server()));
  }

  public Conditions {
    copies = new TreeMap<>(copies);
    coming = Set.copyOf(coming);
  }

  public Condition of(Copy copy) {
    return copies.getOrDefault(copy, Condition.FINE);
  }

  /** The condition of the only copy of that kind. */
  Condition of(Kind kind) {
    for (Map.Entry<Copy, Condition> one : copies.entrySet())
      if (one.getKey().kind() == kind) return one.getValue();
    return Condition.FINE;
  }

  /**
   * The copies with a finding, in the order in which to repair them: the volume's own data first.
   * The exception is a primary archive that another archive can fill. A change of the target needs
   * its points, and after the backup that follows a restore, missing points can no longer be filled
   * in. Only a restore does not wait for an archive that is completely empty, which could take
   * hours.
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

  /** The first other copy of that kind in one of these conditions. */
  Optional<Copy> other(Copy than, Kind kind, Predicate<Condition> wanted) {
    for (Map.Entry<Copy, Condition> one : copies.entrySet()) {
      Copy copy = one.getKey();
      if (copy.kind() == kind && !copy.equals(than) && wanted.test(one.getValue()))
        return Optional.of(copy);
    }
    return Optional.empty();
  }

  /** The first copy of these kinds whose server does not answer. */
  Optional<Copy> away(Collection<Kind> kinds) {
    for (Map.Entry<Copy, Condition> one : copies.entrySet())
      if (one.getValue() == Condition.AWAY && kinds.contains(one.getKey().kind()))
        return Optional.of(one.getKey());
    return Optional.empty();
  }

  /** Ignores the catalog, because its copies at other servers can replace it. */
  public Conditions withRecord() {
    Map<Copy, Condition> left = new TreeMap<>(copies);
    left.replaceAll((copy, condition) -> copy.kind() == Kind.RECORD ? Condition.FINE : condition);
    return new Conditions(left, coming, newest);
  }

  /** The conditions under the assumption that this server never returns. */
  public Conditions without(String server) {
    Map<Copy, Condition> left = new TreeMap<>(copies);
    left.replaceAll((copy, condition) ->
        copy.server().equals(server) && condition == Condition.AWAY ? Condition.LOST : condition);
    return new Conditions(left, coming, newest);
  }
}

package io.backstay.pool;

import io.backstay.metadata.TwinFile;
import io.backstay.seam.Directory;
import io.backstay.seam.Mounts;
import io.backstay.seam.Time;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The places where a pool's disks may be, and what is there now. A disk is recognized by its label,
 * not by its mount point. The places are noted in the server's own directory, and in every label.
 */
final class MountPoints {
  /** Why a member is missing from its mount point, if the disks were mounted in another order. */
  static final String TAKEN = "another disk of the pool is mounted there";

  private static final String FILE = "pool";

  /** What the server remembers. */
  record Note(long pool, List<String> paths) {}

  /**
   * What is at one mount point.
   *
   * @param directory the pool's directory there, if there is one
   * @param problem why there is no label; empty if there is one
   */
  record Sighting(Lane lane, Optional<Directory> directory, Optional<Label> label, String problem) {
    String path() {
      return lane.path();
    }

    /** Why this disk cannot serve as a member of the labelled pool; empty if it can. */
    Optional<String> objection(Label newest) {
      if (label.isEmpty()) return Optional.of(problem);
      Label found = label.get();
      if (found.pool() != newest.pool())
        return Optional.of("it belongs to another pool, of the archive " + found.owner());
      if (found.epoch() == 0) return Optional.of("it is initialized, but has not been added");
      Optional<Label.Member> member = newest.member(found.disk());
      if (member.filter(one -> one.status() != Label.Status.FAILED).isEmpty())
        return Optional.of("it is stale: it was given up or drained");
      if (found.epoch() < member.get().epoch())
        return Optional.of("it is stale: it is an older copy of one of the pool's disks");
      return Optional.empty();
    }

    boolean isInitializedFor(long pool) {
      return label.filter(found -> found.pool() == pool && found.epoch() == 0).isPresent();
    }
  }

  private final Mounts mounts;
  private final Time time;
  private final Map<String, Lane> lanes = new ConcurrentSkipListMap<>();

  MountPoints(Mounts mounts, Time time, List<String> paths) {
    this.mounts = mounts;
    this.time = time;
    paths.forEach(this::lane);
  }

  static Optional<Note> noteIn(Directory own) throws IOException {
    return new TwinFile<>(own, FILE, Note.class).load();
  }

  void writeNote(Directory own, long pool) throws IOException {
    Note note = new Note(pool, paths());
    if (!noteIn(own).equals(Optional.of(note))) new TwinFile<>(own, FILE, Note.class).publish(note);
  }

  List<String> paths() {
    return List.copyOf(lanes.keySet());
  }

  /** Adds the path to the places if it is new. */
  Lane lane(String path) {
    return lanes.computeIfAbsent(path, any -> new Lane(path, time));
  }

  /** Stops watching a path, such as one that a refused command named, and ends its threads. */
  void forget(String path) {
    Optional.ofNullable(lanes.remove(path)).ifPresent(Lane::close);
  }

  /** Looks at several mount points at once. Changes nothing. */
  List<Sighting> look(Collection<String> paths) {
    Round round = new Round(time);
    Map<String, Sighting> seen = new ConcurrentHashMap<>();
    for (String path : paths) {
      Lane lane = lane(path);
      if (!lane.hangs()) round.submit(lane, scratch -> seen.put(path, look(lane)));
    }
    round.await();
    return paths.stream()
        .map(path -> seen.getOrDefault(path, unlabelled(lane(path), Optional.empty(), Round.HANGS)))
        .toList();
  }

  Sighting look(String path) {
    return look(List.of(path)).getFirst();
  }

  private Sighting look(Lane lane) {
    try {
      Optional<Directory> directory = mounts.open(lane.path());
      Optional<Label> label = directory.isEmpty() ? Optional.empty() : Label.read(directory.get());
      return label.isPresent()
          ? new Sighting(lane, directory, label, "")
          : unlabelled(
              lane, directory, "the file system that is mounted there has no label of a pool");
    } catch (IOException e) {
      return unlabelled(lane, Optional.empty(), e.getMessage());
    }
  }

  private static Sighting unlabelled(Lane lane, Optional<Directory> directory, String problem) {
    return new Sighting(lane, directory, Optional.empty(), problem);
  }

  /** Makes a disk usable. This is the first change to it. */
  Link connect(Sighting seen) throws IOException {
    AtomicReference<Link> link = new AtomicReference<>();
    Round.run(
        seen.lane(),
        time,
        scratch -> link.set(Link.over(seen.lane(), seen.directory().orElseThrow())));
    return link.get();
  }

  /** Like {@link Mounts#requireBlank}, but accepts the remains of an interrupted initialization. */
  void requireBlank(Sighting seen, Collection<String> others) throws IOException {
    if (seen.lane().hangs()) throw new IOException(Round.HANGS);
    Round.run(
        seen.lane(),
        time,
        scratch -> {
          if (seen.directory().isEmpty() || !Label.isUnfinished(seen.directory().get()))
            mounts.requireBlank(seen.path(), others);
        });
  }

  /** Writes a label to a disk that is not in use, creating the pool's directory if necessary. */
  void label(Sighting seen, Label label) throws IOException {
    Round.run(
        seen.lane(),
        time,
        scratch ->
            label.write(
                seen.directory().isPresent()
                    ? seen.directory().get()
                    : mounts.create(seen.path())));
  }

  /** See {@link Mounts#warning}. */
  Optional<String> warning(String path) throws IOException {
    AtomicReference<Optional<String>> warning = new AtomicReference<>(Optional.empty());
    Round.run(lane(path), time, scratch -> warning.set(mounts.warning(path)));
    return warning.get();
  }

  void close() {
    lanes.values().forEach(Lane::close);
  }
}

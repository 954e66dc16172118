package io.backstay.fake;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/**
 * Names of files and folders, and their possible states after a loss of power: none, all, the first
 * few or any of the changes since the last sync are kept, each one completely. A rename is one
 * change: it never leaves both names, and a durable node does not disappear because a rename was
 * lost.
 *
 * <p>Not thread-safe: {@link MemoryDisk} holds its lock during every call.
 */
final class MemoryFolder implements MemoryInode {
  private sealed interface Change {
    void applyTo(NameTable names);
  }

  /** One hard link to a node. It keeps its identity when it is renamed. */
  private static final class Link {
    final MemoryInode node;

    Link(MemoryInode node) {
      this.node = node;
    }
  }

  /** Links by name. Each link has only one name. */
  private static final class NameTable {
    private final TreeMap<String, Link> links = new TreeMap<>();
    private final Map<Link, String> byLink = new HashMap<>();

    void put(String name, Link link) {
      remove(link);
      Link before = links.put(name, link);
      if (before != null) byLink.remove(before);
      byLink.put(link, name);
    }

    void remove(Link link) {
      String name = byLink.remove(link);
      if (name != null) links.remove(name);
    }

    void replaceWith(NameTable others) {
      links.clear();
      links.putAll(others.links);
      byLink.clear();
      byLink.putAll(others.byLink);
    }
  }

  /** A link was created or renamed: it has this name and no other one. */
  private record Bind(String name, Link link) implements Change {
    @Override
    public void applyTo(NameTable names) {
      names.put(name, link);
    }
  }

  private record Unbind(Link link) implements Change {
    @Override
    public void applyTo(NameTable names) {
      names.remove(link);
    }
  }

  private final long inode;
  private final NameTable names = new NameTable();
  private final NameTable durable = new NameTable();
  private final List<Change> unsynced = new ArrayList<>();
  private boolean removed;

  MemoryFolder(long inode) {
    this.inode = inode;
  }

  /** A copy with the same inodes, in which everything is durable. */
  MemoryFolder durableCopy() {
    return copy(folder -> folder.names, MemoryFile::durableCopy, new HashMap<>());
  }

  /** A copy that has lost its power. This folder does not change. */
  MemoryFolder copyAfterPowerLoss(RandomGenerator random) {
    return copy(
        folder -> folder.survivingNames(random),
        file -> file.copyAfterPowerLoss(random),
        new HashMap<>());
  }

  private NameTable survivingNames(RandomGenerator random) {
    NameTable left = new NameTable();
    left.replaceWith(durable);
    survivingChanges(random).forEach(change -> change.applyTo(left));
    return left;
  }

  /** Copies each file once, so that hard links are preserved. */
  private MemoryFolder copy(
      Function<MemoryFolder, NameTable> namesOf,
      UnaryOperator<MemoryFile> copier,
      Map<MemoryFile, MemoryFile> copies) {
    MemoryFolder copy = new MemoryFolder(inode);
    for (Map.Entry<String, Link> entry : namesOf.apply(this).links.entrySet())
      copy.bind(
          entry.getKey(),
          switch (entry.getValue().node) {
            case MemoryFolder folder -> folder.copy(namesOf, copier, copies);
            case MemoryFile file -> copies.computeIfAbsent(file, copier);
          });
    copy.sync();
    return copy;
  }

  @Override
  public long inode() {
    return inode;
  }

  /** Whether the folder itself was deleted, so that nothing can be created in it. */
  boolean isRemoved() {
    return removed;
  }

  List<String> list() {
    return List.copyOf(names.links.keySet());
  }

  boolean has(String name) {
    return names.links.containsKey(name);
  }

  /**
   * @throws IllegalArgumentException if there is no such name; check with {@link #has} first
   */
  MemoryInode get(String name) {
    return link(name).node;
  }

  private Link link(String name) {
    Link link = names.links.get(name);
    if (link == null) throw new IllegalArgumentException("nothing is called " + name);
    return link;
  }

  /** Adds a name for the node, replacing any link with that name. */
  void bind(String name, MemoryInode node) {
    change(new Bind(name, new Link(node)));
  }

  /** Does nothing if both names refer to the same node. */
  void rename(String from, String to) {
    if (!has(to) || !get(to).equals(get(from))) change(new Bind(to, link(from)));
  }

  void remove(String name) {
    if (get(name) instanceof MemoryFolder child) child.removed = true;
    change(new Unbind(link(name)));
  }

  void sync() {
    unsynced.forEach(change -> change.applyTo(durable));
    unsynced.clear();
  }

  @Override
  public void losePower(RandomGenerator random) {
    removed = false;
    survivingChanges(random).forEach(change -> change.applyTo(durable));
    unsynced.clear();
    names.replaceWith(durable);
    names.links.values().forEach(link -> link.node.losePower(random));
  }

  long usedBytes() {
    return sumOverNodes(node -> node instanceof MemoryFile file ? file.usedBytes() : 0);
  }

  long usedInodes() {
    return sumOverNodes(_ -> 1);
  }

  /** The number of names that an existing file has in and below this folder. */
  int linkCount(MemoryFile file) {
    return file.wasEverLinked() ? (int) sumOverLinks(node -> node.equals(file) ? 1 : 0) : 1;
  }

  private long sumOverNodes(ToLongFunction<MemoryInode> value) {
    Set<MemoryFile> seen = new HashSet<>();
    return sumOverLinks(node ->
        node instanceof MemoryFile file && file.wasEverLinked() && !seen.add(file)
            ? 0
            : value.applyAsLong(node));
  }

  private long sumOverLinks(ToLongFunction<MemoryInode> value) {
    long sum = 0;
    for (Link link : names.links.values()) {
      sum += value.applyAsLong(link.node);
      if (link.node instanceof MemoryFolder folder) sum += folder.sumOverLinks(value);
    }
    return sum;
  }

  private List<Change> survivingChanges(RandomGenerator random) {
    return switch (random.nextInt(4)) {
      case 0 -> List.of();
      case 1 -> List.copyOf(unsynced);
      case 2 -> unsynced.subList(0, random.nextInt(unsynced.size() + 1));
      default -> unsynced.stream().filter(change -> random.nextBoolean()).toList();
    };
  }

  private void change(Change change) {
    change.applyTo(names);
    unsynced.add(change);
  }
}

package io.backstay.fake;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/**
 * Names of files and folders, and their possible states after a loss of power: none, all, the first
 * few or any of the changes since the last sync are kept, each one completely. A rename is one
 * change: a node never has two names, and a durable node does not disappear because a rename was
 * lost.
 *
 * <p>Not thread-safe: {@link MemoryDisk} holds its lock during every call.
 */
final class MemoryFolder implements MemoryInode {
  private sealed interface Change {
    void applyTo(NameTable names);
  }

  /** Nodes by name. Each node has only one name. */
  private static final class NameTable {
    private final TreeMap<String, MemoryInode> nodes = new TreeMap<>();
    private final Map<Long, String> byInode = new HashMap<>();

    void put(String name, MemoryInode node) {
      remove(node);
      MemoryInode before = nodes.put(name, node);
      if (before != null) byInode.remove(before.inode());
      byInode.put(node.inode(), name);
    }

    void remove(MemoryInode node) {
      String name = byInode.remove(node.inode());
      if (name != null) nodes.remove(name);
    }

    void replaceWith(NameTable others) {
      nodes.clear();
      nodes.putAll(others.nodes);
      byInode.clear();
      byInode.putAll(others.byInode);
    }
  }

  /** A node was created or renamed: it has this name and no other one. */
  private record Bind(String name, MemoryInode node) implements Change {
    @Override
    public void applyTo(NameTable names) {
      names.put(name, node);
    }
  }

  private record Unbind(MemoryInode node) implements Change {
    @Override
    public void applyTo(NameTable names) {
      names.remove(node);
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

  @Override
  public MemoryFolder durableCopy() {
    MemoryFolder copy = new MemoryFolder(inode);
    names.nodes.forEach((name, node) -> copy.bind(name, node.durableCopy()));
    copy.sync();
    return copy;
  }

  @Override
  public MemoryFolder copyAfterPowerLoss(RandomGenerator random) {
    NameTable left = new NameTable();
    left.replaceWith(durable);
    survivingChanges(random).forEach(change -> change.applyTo(left));
    MemoryFolder copy = new MemoryFolder(inode);
    left.nodes.forEach((name, node) -> copy.bind(name, node.copyAfterPowerLoss(random)));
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
    return List.copyOf(names.nodes.keySet());
  }

  boolean has(String name) {
    return names.nodes.containsKey(name);
  }

  /**
   * @throws IllegalArgumentException if there is no such name; check with {@link #has} first
   */
  MemoryInode get(String name) {
    MemoryInode node = names.nodes.get(name);
    if (node == null) throw new IllegalArgumentException("nothing is called " + name);
    return node;
  }

  /** Gives the node this name instead of its old one. Another node with this name is removed. */
  void bind(String name, MemoryInode node) {
    change(new Bind(name, node));
  }

  void remove(String name) {
    if (get(name) instanceof MemoryFolder child) child.removed = true;
    change(new Unbind(get(name)));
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
    names.nodes.values().forEach(node -> node.losePower(random));
  }

  @Override
  public long usedBytes() {
    return names.nodes.values().stream().mapToLong(MemoryInode::usedBytes).sum();
  }

  long usedInodes() {
    return names.nodes.values().stream()
        .mapToLong(node -> node instanceof MemoryFolder folder ? 1 + folder.usedInodes() : 1)
        .sum();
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

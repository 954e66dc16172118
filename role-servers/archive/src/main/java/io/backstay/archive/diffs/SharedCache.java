package io.backstay.archive.diffs;

import io.backstay.seam.Guard;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * A cache limited by size in bytes. If another thread is already loading a value, the caller waits
 * for that thread, so nothing is loaded twice. Values are shared and must not be modified. A
 * value's reusable memory is released once the value has been evicted and no thread {@link #use
 * uses} it.
 */
final class SharedCache<K, V> {
  interface Loader<V> {
    V load() throws IOException;
  }

  /** Loads the values of the first {@code count} keys of a list. */
  interface RunLoader<V> {
    List<V> load(int number) throws IOException;
  }

  /** A callback that may use a value only for the duration of the call. */
  interface Reader<V> {
    void read(V value);
  }

  interface Weight<V> {
    long bytes(V value);
  }

  private final long bytesMax;
  private final Weight<V> weight;
  private final Consumer<V> gone;
  private final Guard lock = new Guard();
  private final LinkedHashMap<K, Slot<V>> slots = new LinkedHashMap<>(16, 0.75f, true);
  private long bytes;

  private static final class Slot<V> {
    final CompletableFuture<V> coming = new CompletableFuture<>();

    /** Null while loading, and after a failed load. */
    V value;

    long bytes;
    int users;
    boolean isForgotten;
  }

  /** Creates a cache for values that the garbage collector frees. */
  SharedCache(long bytesMax, Weight<V> weight) {
    this(bytesMax, weight, value -> {});
  }

  /**
   * @param gone called with each loaded value once it is no longer in use
   */
  SharedCache(long bytesMax, Weight<V> weight, Consumer<V> gone) {
    this.bytesMax = bytesMax;
    this.weight = weight;
    this.gone = gone;
  }

  /** Returns the value from the cache, or loads it. Failures are not cached. */
  V get(K key, Loader<V> loader) throws IOException {
    Slot<V> slot = claimToUse(key, loader);
    try {
      return await(slot.coming);
    } finally {
      leave(slot);
    }
  }

  /** Like {@link #get}, for reusable memory: the value is valid only during the callback. */
  void use(K key, Loader<V> loader, Reader<V> reader) throws IOException {
    Slot<V> slot = claimToUse(key, loader);
    try {
      reader.read(await(slot.coming));
    } finally {
      leave(slot);
    }
  }

  private Slot<V> claimToUse(K key, Loader<V> loader) throws IOException {
    Slot<V> mine = new Slot<>();
    Slot<V> slot = claim(key, mine, 1);
    if (slot == mine) load(List.of(key), List.of(mine), number -> List.of(loader.load()));
    return slot;
  }

  private void leave(Slot<V> slot) {
    try (var _ = lock.hold()) {
      slot.users--;
      giveBackIfGone(slot);
    }
  }

  /** Loads values in order, stopping at the first key that is cached or being loaded. */
  void fetch(List<K> run, RunLoader<V> loader) throws IOException {
    List<Slot<V>> mine = new ArrayList<>();
    for (K key : run) {
      Slot<V> slot = new Slot<>();
      if (claim(key, slot, 0) != slot) break;
      mine.add(slot);
    }
    if (!mine.isEmpty()) load(run, mine, loader);
  }

  /** Loads the claimed values, and passes each result or error to any waiting threads. */
  private void load(List<K> keys, List<Slot<V>> claimed, RunLoader<V> loader) throws IOException {
    Throwable failure = null;
    try {
      List<V> values = loader.load(claimed.size());
      for (int i = 0; i < claimed.size(); i++) {
        claimed.get(i).coming.complete(values.get(i));
        loaded(claimed.get(i), values.get(i));
      }
    } catch (IOException | RuntimeException | Error e) {
      failure = e;
      throw e;
    } finally {
      for (int i = 0; failure != null && i < claimed.size(); i++) {
        remove(keys.get(i), claimed.get(i));
        claimed.get(i).coming.completeExceptionally(failure);
      }
    }
  }

  /** Makes a value the next to be evicted, unless it is used again. */
  void usedUp(K key) {
    try (var _ = lock.hold()) {
      Slot<V> known = slots.get(key);
      if (known != null) slots.putFirst(key, known);
    }
  }

  /** Whether {@link #get} would be a cache hit. */
  boolean isThere(K key) {
    try (var _ = lock.hold()) {
      Slot<V> known = slots.get(key);
      return known != null && known.coming.isDone();
    }
  }

  /** Whether the value is cached or being loaded. */
  boolean isKnown(K key) {
    try (var _ = lock.hold()) {
      return slots.containsKey(key);
    }
  }

  /** Removes all matching values, including those still being loaded. */
  void forget(Predicate<K> which) {
    try (var _ = lock.hold()) {
      slots
          .entrySet()
          .removeIf(entry -> {
            if (!which.test(entry.getKey())) return false;
            forgotten(entry.getValue());
            return true;
          });
    }
  }

  private Slot<V> claim(K key, Slot<V> mine, int users) {
    try (var _ = lock.hold()) {
      Slot<V> known = slots.get(key);
      Slot<V> claimed = known == null ? mine : known;
      claimed.users += users;
      if (known == null) slots.put(key, mine);
      return claimed;
    }
  }

  private void loaded(Slot<V> slot, V value) {
    try (var _ = lock.hold()) {
      slot.value = value;
      if (slot.isForgotten) {
        giveBackIfGone(slot);
        return;
      }
      slot.bytes = weight.bytes(value);
      bytes += slot.bytes;
      Iterator<Slot<V>> oldest = slots.values().iterator();
      while (bytes > bytesMax && oldest.hasNext()) {
        Slot<V> old = oldest.next();
        if (old.value == null) continue; // still being loaded
        oldest.remove();
        forgotten(old);
      }
    }
  }

  /** Called after the slot has been removed from the map. */
  private void forgotten(Slot<V> slot) {
    bytes -= slot.bytes;
    slot.isForgotten = true;
    giveBackIfGone(slot);
  }

  /** Releases the memory once the value has been loaded and removed, and has no users left. */
  private void giveBackIfGone(Slot<V> slot) {
    if (slot.isForgotten && slot.users == 0 && slot.value != null) gone.accept(slot.value);
  }

  private void remove(K key, Slot<V> slot) {
    try (var _ = lock.hold()) {
      slots.remove(key, slot);
    }
  }

  private V await(CompletableFuture<V> value) throws IOException {
    boolean interrupted = false;
    try {
      while (true) {
        try {
          return value.get();
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
    } catch (ExecutionException e) {
      switch (e.getCause()) {
        case IOException io -> throw io;
        case RuntimeException bug -> throw bug;
        case Error death -> throw death;
        default ->
            throw new IllegalStateException(
                "unexpected failure while loading a cache entry", e.getCause());
      }
    } finally {
      if (interrupted) Thread.currentThread().interrupt();
    }
  }
}

package io.backstay.archive.diffs;

import io.backstay.platform.CloseableLock;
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
 * value's reusable memory is released once the value has been evicted and no thread {@link
 * #withValue uses} it.
 */
public final class SharedCache<K, V> {
  public interface Loader<V> {
    V load() throws IOException;
  }

  /** Loads the values of the first {@code count} keys of a list. */
  interface BatchLoader<V> {
    List<V> load(int number) throws IOException;
  }

  /** A callback that may use a value only for the duration of the call. */
  interface ValueConsumer<V> {
    void accept(V value);
  }

  /** Like {@link ValueConsumer}, with a result. */
  public interface ValueFunction<V, T> {
    T apply(V value) throws IOException;
  }

  public interface Weigher<V> {
    long bytes(V value);
  }

  private final long bytesMax;
  private final Weigher<V> weigher;
  private final Consumer<V> onEvicted;
  private final CloseableLock lock = new CloseableLock();
  private final LinkedHashMap<K, Slot<V>> slots = new LinkedHashMap<>(16, 0.75f, true);
  private long bytes;

  private static final class Slot<V> {
    final CompletableFuture<V> future = new CompletableFuture<>();

    /** Null while loading, and after a failed load. */
    V value;

    long bytes;
    int users;
    boolean isEvicted;
  }

  /** Creates a cache for values that the garbage collector frees. */
  public SharedCache(long bytesMax, Weigher<V> weigher) {
    this(bytesMax, weigher, value -> {});
  }

  /**
   * @param onEvicted called with each loaded value once it is no longer in use
   */
  public SharedCache(long bytesMax, Weigher<V> weigher, Consumer<V> onEvicted) {
    this.bytesMax = bytesMax;
    this.weigher = weigher;
    this.onEvicted = onEvicted;
  }

  /** Returns the value from the cache, or loads it. Failures are not cached. */
  public V get(K key, Loader<V> loader) throws IOException {
    return apply(key, loader, value -> value);
  }

  /** Calls a function with the value, which is not released during the call. */
  public <T> T apply(K key, Loader<V> loader, ValueFunction<V, T> function) throws IOException {
    Slot<V> slot = acquire(key, loader);
    try {
      return function.apply(await(slot.future));
    } finally {
      release(slot);
    }
  }

  /** Like {@link #get}, for reusable memory: the value is valid only during the callback. */
  void withValue(K key, Loader<V> loader, ValueConsumer<V> valueConsumer) throws IOException {
    Slot<V> slot = acquire(key, loader);
    try {
      valueConsumer.accept(await(slot.future));
    } finally {
      release(slot);
    }
  }

  private Slot<V> acquire(K key, Loader<V> loader) throws IOException {
    Slot<V> mine = new Slot<>();
    Slot<V> slot = claim(key, mine, 1);
    if (slot == mine) load(List.of(key), List.of(mine), number -> List.of(loader.load()));
    return slot;
  }

  private void release(Slot<V> slot) {
    try (var _ = lock.acquire()) {
      slot.users--;
      recycleIfEvicted(slot);
    }
  }

  /** Loads values in order, stopping at the first key that is cached or being loaded. */
  void prefetch(List<K> run, BatchLoader<V> loader) throws IOException {
    List<Slot<V>> mine = new ArrayList<>();
    for (K key : run) {
      Slot<V> slot = new Slot<>();
      if (claim(key, slot, 0) != slot) break;
      mine.add(slot);
    }
    if (!mine.isEmpty()) load(run, mine, loader);
  }

  /** Loads the claimed values, and passes each result or error to any waiting threads. */
  private void load(List<K> keys, List<Slot<V>> claimed, BatchLoader<V> loader) throws IOException {
    Throwable failure = null;
    try {
      List<V> values = loader.load(claimed.size());
      for (int i = 0; i < claimed.size(); i++) {
        claimed.get(i).future.complete(values.get(i));
        onLoaded(claimed.get(i), values.get(i));
      }
    } catch (IOException | RuntimeException | Error e) {
      failure = e;
      throw e;
    } finally {
      for (int i = 0; failure != null && i < claimed.size(); i++) {
        remove(keys.get(i), claimed.get(i));
        claimed.get(i).future.completeExceptionally(failure);
      }
    }
  }

  /** Makes a value the next to be evicted, unless it is used again. */
  void markForEviction(K key) {
    try (var _ = lock.acquire()) {
      Slot<V> known = slots.get(key);
      if (known != null) slots.putFirst(key, known);
    }
  }

  /** Whether {@link #get} would be a cache hit. */
  boolean isCached(K key) {
    try (var _ = lock.acquire()) {
      Slot<V> known = slots.get(key);
      return known != null && known.future.isDone();
    }
  }

  /** Whether the value is cached or being loaded. */
  boolean isCachedOrLoading(K key) {
    try (var _ = lock.acquire()) {
      return slots.containsKey(key);
    }
  }

  /** Removes all matching values, including those still being loaded. */
  public void invalidateIf(Predicate<K> which) {
    try (var _ = lock.acquire()) {
      slots
          .entrySet()
          .removeIf(entry -> {
            if (!which.test(entry.getKey())) return false;
            markEvicted(entry.getValue());
            return true;
          });
    }
  }

  private Slot<V> claim(K key, Slot<V> mine, int users) {
    try (var _ = lock.acquire()) {
      Slot<V> known = slots.get(key);
      Slot<V> claimed = known == null ? mine : known;
      claimed.users += users;
      if (known == null) slots.put(key, mine);
      return claimed;
    }
  }

  private void onLoaded(Slot<V> slot, V value) {
    try (var _ = lock.acquire()) {
      slot.value = value;
      if (slot.isEvicted) {
        recycleIfEvicted(slot);
        return;
      }
      slot.bytes = weigher.bytes(value);
      bytes += slot.bytes;
      Iterator<Slot<V>> oldest = slots.values().iterator();
      while (bytes > bytesMax && oldest.hasNext()) {
        Slot<V> old = oldest.next();
        if (old.value == null) continue; // still being loaded
        oldest.remove();
        markEvicted(old);
      }
    }
  }

  /** Called after the slot has been removed from the map. */
  private void markEvicted(Slot<V> slot) {
    bytes -= slot.bytes;
    slot.isEvicted = true;
    recycleIfEvicted(slot);
  }

  /** Releases the memory once the value has been loaded and removed, and has no users left. */
  private void recycleIfEvicted(Slot<V> slot) {
    if (slot.isEvicted && slot.users == 0 && slot.value != null) onEvicted.accept(slot.value);
  }

  private void remove(K key, Slot<V> slot) {
    try (var _ = lock.acquire()) {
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

package io.backstay.archive.encryption;

import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Keeps a copy of a flushed page while it is rewritten, because a torn write makes the whole page
 * unreadable. Readers fall back on the copy, so nothing has to be replayed after a crash.
 *
 * <p>A copy is the file {@code page-journal/ID.PAGE}: the time in milliseconds (8 bytes), then the
 * slot. It is found by the file's id, and so survives renames. Thread-safe.
 */
final class PageJournal {
  private static final String DIRECTORY = "page-journal";

  /** Only a crash or an error in the middle of a rewrite leaves a copy behind. */
  static final int LEFTOVERS_MAX = 4096;

  private final Directory root;
  private final Env env;
  private volatile boolean isDurable;

  PageJournal(Directory root, Env env) {
    this.root = root;
    this.env = env;
  }

  /** Saves a slot durably, and returns the name of the copy. */
  String save(long page, ByteBuffer slot) throws IOException {
    Directory copies = root.child(DIRECTORY);
    if (!isDurable) root.sync();
    isDurable = true;
    String name = name(page, slot);
    copies.writeAtomically(
        name,
        ByteBuffer.allocate(Long.BYTES + slot.remaining())
            .putLong(env.now().toEpochMilli())
            .put(slot)
            .array());
    return name;
  }

  /** A rewrite does not change the id in a slot, so even a torn slot has it. */
  Optional<ByteBuffer> find(long page, ByteBuffer tornSlot) throws IOException {
    if (!root.exists(DIRECTORY)) return Optional.empty();
    try {
      ByteBuffer copy = ByteBuffer.wrap(root.child(DIRECTORY).read(name(page, tornSlot)));
      return Optional.of(copy.position(Math.min(Long.BYTES, copy.limit())).slice());
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  void delete(String name) throws IOException {
    root.child(DIRECTORY).delete(name);
  }

  /** Deletes the oldest copies if there are too many. Call before any file is written. */
  void prune() throws IOException {
    if (!root.exists(DIRECTORY)) return;
    Directory copies = root.child(DIRECTORY);
    List<String> names = new ArrayList<>(copies.list());
    if (names.size() <= LEFTOVERS_MAX) return;
    Map<String, Long> times = new HashMap<>();
    for (String name : names)
      times.put(name, ByteBuffer.wrap(Arrays.copyOf(copies.read(name), Long.BYTES)).getLong());
    names.sort(Comparator.comparing(times::get));
    for (String name : names.subList(0, names.size() - LEFTOVERS_MAX)) copies.delete(name);
  }

  private static String name(long page, ByteBuffer slot) {
    return PageCipher.fileIdOf(slot) + "." + page;
  }
}

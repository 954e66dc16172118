package io.backstay.dqlite;

import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Detects missing entries by examining the content of a log. SQLite stores the size of a database
 * in page 1, and rewrites that page whenever the database grows. So a transaction that writes
 * beyond the last known size proves that an earlier transaction is missing. A gap can be detected
 * only if the missing entries grew the database.
 *
 * <pre>
 * u8 1, the format | u8 2: pages of a transaction | 6 unused bytes
 * name of the database, ends with a zero, padded to 8 bytes
 * 12 unused bytes | u8 whether the transaction ends here | 3 unused bytes
 * u32 number of pages | u16 page size | 2 unused bytes | u64 number of each page | the pages
 * </pre>
 */
final class LogGapDetector {
  private static final int FORMAT = 1;
  private static final int FRAMES = 2;
  private static final int COUNT_IN_FIRST_PAGE = 28;

  private final Map<ByteBuffer, Long> pageCounts = new HashMap<>();

  private LogGapDetector() {}

  static boolean hasGap(EntryRange before, EntryRange after) throws IOException {
    LogGapDetector databases = new LogGapDetector();
    databases.replayAll(before.entries());
    return !databases.replayAll(after.entries());
  }

  private boolean replayAll(List<DqliteLogEntry> entries) throws IOException {
    boolean allFit = true;
    for (DqliteLogEntry entry : entries) {
      if (entry.type() != DqliteLogEntry.COMMAND) continue;
      try {
        allFit &= replay(ByteBuffer.wrap(entry.readData()).order(ByteOrder.LITTLE_ENDIAN));
      } catch (BufferUnderflowException | IndexOutOfBoundsException | IllegalArgumentException e) {
        pageCounts
            .clear(); // A command with an unknown layout may have changed the size of any database.
      }
    }
    return allFit;
  }

  private boolean replay(ByteBuffer command) {
    if (command.get(0) != FORMAT || command.get(1) != FRAMES) return true;
    command.position(Long.BYTES);
    while (command.getLong() >>> 56
        != 0) {} // The name ends with the first 8-byte word whose last byte is zero.
    ByteBuffer name = ByteBuffer.allocate(command.position() - Long.BYTES);
    for (int at = Long.BYTES; command.get(at) != 0; at++) name.put(command.get(at));
    name.flip();
    int head = command.position();
    int pages = command.getInt(head + 16);
    int pageBytes = Short.toUnsignedInt(command.getShort(head + 20));
    long highest = 0;
    for (int i = 0; i < pages; i++) {
      long number = command.getLong(head + 24 + i * Long.BYTES);
      highest = Math.max(highest, number);
      if (number != 1) continue;
      int count =
          command.getInt(head + 24 + pages * Long.BYTES + i * pageBytes + COUNT_IN_FIRST_PAGE);
      pageCounts.put(name, Integer.toUnsignedLong(Integer.reverseBytes(count)));
    }
    // The transaction is incomplete: page 1 may still follow, or a rollback may occur.
    if (command.get(head + 12) == 0 || pageBytes == 0) pageCounts.remove(name);
    return highest <= pageCounts.getOrDefault(name, Long.MAX_VALUE);
  }
}

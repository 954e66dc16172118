package io.backstay.archive;

import io.backstay.model.ObjectReport;
import io.backstay.model.PoolNames;
import io.backstay.model.PoolWork;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.WorkResult.ObjectsChecked;
import io.backstay.pool.Pool;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Verifies or repairs one file of a pool, or all files of a volume, in the order of their names.
 */
final class ObjectCheck {
  private static final int PAGE_FILES = 1000;
  private static final Duration SAVE_EVERY = Duration.ofSeconds(5);

  /**
   * How far a check has come.
   *
   * @param after the last file that was checked
   */
  record Place(Optional<String> after, ObjectsChecked found) {
    static final Place START = new Place(Optional.empty(), ObjectsChecked.NOTHING);
  }

  private final Pool pool;
  private final PoolWork.CheckObjects work;
  private final PoolOperation operation;
  private final Time time;
  private final Consumer<Place> save;
  private final BooleanSupplier stopped;
  private long bytesDone;
  private long bytesTotal;

  ObjectCheck(
      Pool pool,
      PoolWork.CheckObjects work,
      PoolOperation operation,
      Time time,
      Consumer<Place> save,
      BooleanSupplier stopped) {
    this.pool = pool;
    this.work = work;
    this.operation = operation;
    this.time = time;
    this.save = save;
    this.stopped = stopped;
  }

  void run(Place from) {
    try {
      operation.finish(checkAll(from));
    } catch (RefusedException e) {
      operation.refuse(e.refusal());
    } catch (IOException | RuntimeException e) {
      if (stopped.getAsBoolean()) return;
      operation.refuse(
          Refusal.of(RefusalCode.OTHER, "the files could not be checked")
              .attempted("check " + work.object())
              .found(e.toString())
              .next("to see the state of the pool: backstay disk status"));
    } catch (InterruptedException e) {
      // Cancelled, or the server is stopping.
    }
  }

  private ObjectsChecked checkAll(Place from)
      throws RefusedException, IOException, InterruptedException {
    ObjectsChecked found = from.found();
    bytesTotal = found.bytes() + bytesAfter(from.after());
    long savedNanos = time.nanos();
    for (var page = page(from.after()); !page.isEmpty(); page = next(page)) {
      for (Reply.PoolObject file : page) {
        bytesDone = found.bytes();
        advance(0, 0);
        Optional<ObjectReport> report = check(PoolNames.pathOf(file.object()));
        if (report.isEmpty()) continue;
        found = found.plus(report.get(), file.object().equals(work.object()));
        if (time.nanos() - savedNanos < SAVE_EVERY.toNanos()) continue;
        save.accept(new Place(Optional.of(file.object()), found));
        savedNanos = time.nanos();
      }
    }
    if (found.files() == 0) throw notFound(work.object());
    return found;
  }

  private long bytesAfter(Optional<String> after)
      throws RefusedException, IOException, InterruptedException {
    long bytes = 0;
    for (var page = page(after); !page.isEmpty(); page = next(page))
      bytes += page.stream().mapToLong(Reply.PoolObject::sizeBytes).sum();
    return bytes;
  }

  /** Empty if the file was deleted after it was listed, for example by a merge. */
  private Optional<ObjectReport> check(String path)
      throws RefusedException, IOException, InterruptedException {
    try {
      return Optional.of(
          work.repair() ? pool.repair(path, this::advance) : pool.verify(path, this::advance));
    } catch (RefusedException e) {
      if (e.refusal().code() == RefusalCode.NOT_FOUND) return Optional.empty();
      throw e;
    }
  }

  /** Nobody interrupts the thread itself, because that would close files that others use. */
  private void advance(long readBytes, long fileBytes) throws InterruptedException {
    if (stopped.getAsBoolean() || !operation.isRunning()) throw new InterruptedException();
    bytesDone += fileBytes;
    operation.progress(bytesDone, bytesTotal);
  }

  private List<Reply.PoolObject> next(List<Reply.PoolObject> page)
      throws RefusedException, IOException, InterruptedException {
    return page(Optional.of(page.getLast().object()));
  }

  private List<Reply.PoolObject> page(Optional<String> after)
      throws RefusedException, IOException, InterruptedException {
    return page(pool, work.object(), after);
  }

  /** The next files of an object; empty after the last one. */
  static List<Reply.PoolObject> page(Pool pool, String object, Optional<String> after)
      throws RefusedException, IOException, InterruptedException {
    List<Reply.PoolObject> page = new ArrayList<>();
    for (String path :
        pool.files(PoolNames.pathOf(object), after.map(PoolNames::pathOf), PAGE_FILES))
      page.add(new Reply.PoolObject(PoolNames.objectAt(path), sizeBytes(pool.awaitRoot(), path)));
    if (page.isEmpty() && after.isEmpty()) throw notFound(object);
    return page;
  }

  /** 0 if the file has been deleted. */
  private static long sizeBytes(Directory directory, String path) throws IOException {
    String[] parts = path.split("/", 2);
    try {
      if (!directory.has(parts[0])) return 0;
      return parts.length == 1
          ? directory.sizeBytes(path)
          : sizeBytes(directory.child(parts[0]), parts[1]);
    } catch (NoSuchFileException e) {
      return 0;
    }
  }

  private static RefusedException notFound(String object) {
    return new RefusedException(
        Refusal.of(RefusalCode.NOT_FOUND, "the pool has no object '%s'".formatted(object))
            .next("to see a volume's files: backstay object list VOLUME"));
  }
}

package io.backstay.archive;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.PoolFileCheckReport;
import io.backstay.model.PoolPathSyntax;
import io.backstay.model.PoolWork;
import io.backstay.model.WorkResult.ObjectsChecked;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.pool.Pool;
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
final class PoolFileIntegrityCheck {
  private static final int PAGE_FILES = 1000;
  private static final Duration SAVE_INTERVAL = Duration.ofSeconds(5);

  /**
   * How far a check has come.
   *
   * @param after the last file that was checked
   */
  record Checkpoint(Optional<String> after, ObjectsChecked found) {
    static final Checkpoint START = new Checkpoint(Optional.empty(), ObjectsChecked.EMPTY);
  }

  private final Pool pool;
  private final PoolWork.CheckObjects work;
  private final PoolOperationTracker operation;
  private final Env env;
  private final Consumer<Checkpoint> save;
  private final BooleanSupplier stopped;
  private long bytesDone;
  private long bytesTotal;

  PoolFileIntegrityCheck(
      Pool pool,
      PoolWork.CheckObjects work,
      PoolOperationTracker operation,
      Env env,
      Consumer<Checkpoint> save,
      BooleanSupplier stopped) {
    this.pool = pool;
    this.work = work;
    this.operation = operation;
    this.env = env;
    this.save = save;
    this.stopped = stopped;
  }

  void run(Checkpoint from) {
    try {
      operation.finish(checkAll(from));
    } catch (BackstayException e) {
      operation.fail(e.error());
    } catch (IOException | RuntimeException e) {
      if (stopped.getAsBoolean()) return;
      operation.fail(
          ErrorInfo.of(ErrorCode.OTHER, "the files could not be checked")
              .attempted("check " + work.object())
              .found(e.toString())
              .next("to see the state of the pool: backstay disk status"));
    } catch (InterruptedException e) {
      // Cancelled, or the server is stopping.
    }
  }

  private ObjectsChecked checkAll(Checkpoint from)
      throws BackstayException, IOException, InterruptedException {
    ObjectsChecked found = from.found();
    bytesTotal = found.bytes() + bytesAfter(from.after());
    long savedNanos = env.nanoTime();
    for (var page = listNextFiles(from.after()); !page.isEmpty(); page = next(page)) {
      for (Reply.PoolFileInfo file : page) {
        bytesDone = found.bytes();
        advance(0, 0);
        Optional<PoolFileCheckReport> report = check(PoolPathSyntax.pathOf(file.object()));
        if (report.isEmpty()) continue;
        found = found.plus(report.get(), file.object().equals(work.object()));
        if (env.nanoTime() - savedNanos < SAVE_INTERVAL.toNanos()) continue;
        save.accept(new Checkpoint(Optional.of(file.object()), found));
        savedNanos = env.nanoTime();
      }
    }
    if (found.files() == 0) throw notFound(work.object());
    return found;
  }

  private long bytesAfter(Optional<String> after)
      throws BackstayException, IOException, InterruptedException {
    long bytes = 0;
    for (var page = listNextFiles(after); !page.isEmpty(); page = next(page))
      bytes += page.stream().mapToLong(Reply.PoolFileInfo::sizeBytes).sum();
    return bytes;
  }

  /** Empty if the file was deleted after it was listed, for example by a merge. */
  private Optional<PoolFileCheckReport> check(String path)
      throws BackstayException, IOException, InterruptedException {
    try {
      return Optional.of(
          work.repair()
              ? pool.repairFile(path, this::advance)
              : pool.verifyFile(path, this::advance));
    } catch (BackstayException e) {
      if (e.error().code() == ErrorCode.NOT_FOUND) return Optional.empty();
      throw e;
    }
  }

  /** Nobody interrupts the thread itself, because that would close files that others use. */
  private void advance(long readBytes, long fileBytes) throws InterruptedException {
    if (stopped.getAsBoolean() || !operation.isRunning()) throw new InterruptedException();
    bytesDone += fileBytes;
    operation.recordProgress(bytesDone, bytesTotal);
  }

  private List<Reply.PoolFileInfo> next(List<Reply.PoolFileInfo> page)
      throws BackstayException, IOException, InterruptedException {
    return listNextFiles(Optional.of(page.getLast().object()));
  }

  private List<Reply.PoolFileInfo> listNextFiles(Optional<String> after)
      throws BackstayException, IOException, InterruptedException {
    return listNextFiles(pool, work.object(), after);
  }

  /** The next files of an object; empty after the last one. */
  static List<Reply.PoolFileInfo> listNextFiles(Pool pool, String object, Optional<String> after)
      throws BackstayException, IOException, InterruptedException {
    List<Reply.PoolFileInfo> page = new ArrayList<>();
    for (String path :
        pool.listFiles(
            PoolPathSyntax.pathOf(object), after.map(PoolPathSyntax::pathOf), PAGE_FILES))
      page.add(
          new Reply.PoolFileInfo(
              PoolPathSyntax.objectNameOf(path), sizeBytes(pool.awaitRootDirectory(), path)));
    if (page.isEmpty() && after.isEmpty()) throw notFound(object);
    return page;
  }

  /** 0 if the file has been deleted. */
  private static long sizeBytes(Directory directory, String path) throws IOException {
    String[] parts = path.split("/", 2);
    try {
      if (!directory.exists(parts[0])) return 0;
      return parts.length == 1
          ? directory.sizeBytes(path)
          : sizeBytes(directory.child(parts[0]), parts[1]);
    } catch (NoSuchFileException e) {
      return 0;
    }
  }

  private static BackstayException notFound(String object) {
    return ErrorCode.NOT_FOUND
        .exception("the pool has no object '%s'".formatted(object))
        .next("to see a volume's files: backstay object list VOLUME");
  }
}

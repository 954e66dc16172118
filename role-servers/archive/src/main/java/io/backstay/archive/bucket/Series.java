package io.backstay.archive.bucket;

import io.backstay.bucket.BucketMarker;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.SeriesName;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.BucketFacts;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * The archive's durable notes about one {@link SeriesName series}: a file for its state, and one
 * for each {@link Upload}. Only the state and a summary stay in memory. Disks that are rotated
 * share the state, but each {@link BucketMarker#medium medium} has its own uploads and summary.
 *
 * <p>An upload, a retention run and the daily check must not overlap, because each decides by what
 * the others change. They take turns through {@link #tryToOpen}.
 */
final class Series {
  private static final String STATE = "series";
  private static final String UPLOAD = "upload-";
  private static final String SUMMARY = "summary";
  private static final String MEDIUM = "medium-";

  /**
   * The part of {@link BucketFacts.Copy} that would need all uploads to compute.
   *
   * @param newest with the end of the shortest lock among its own objects
   */
  record Summary(
      int points,
      Optional<Point> newest,
      long neededBytes,
      long expiredBytes,
      Optional<BucketFacts.Damage> damage) {
    static final Summary NONE = new Summary(0, Optional.empty(), 0, 0, Optional.empty());
  }

  private final StateFiles files;
  private final Time time;
  private final Semaphore turn = new Semaphore(1);
  private final Guard changing = new Guard();
  private final Queue<Upload.Damage> suspects = new ConcurrentLinkedQueue<>();
  private volatile SeriesState state;
  private final Supplier<String> medium;
  private final Map<String, Summary> summaries = new ConcurrentHashMap<>();

  /** Why the last attempt to upload failed. Forgotten in a restart, after which it is retried. */
  volatile Optional<Refusal> trouble = Optional.empty();

  private Series(StateFiles files, SeriesState state, Supplier<String> medium, Time time)
      throws IOException {
    this.files = files;
    this.state = state;
    this.time = time;
    this.medium = medium;
    for (String name : files.names(MEDIUM))
      files
          .child(name)
          .read(SUMMARY, Summary.class)
          .ifPresent(summary -> summaries.put(name.substring(MEDIUM.length()), summary));
  }

  /**
   * Opens the series in this directory, or begins it with the given state.
   *
   * @param medium the medium that was last seen at the bucket's address
   */
  static Series in(StateFiles files, SeriesState first, Supplier<String> medium, Time time)
      throws IOException {
    if (files.read(STATE, SeriesState.class).isEmpty()) files.write(STATE, first);
    return in(files, medium, time).orElseThrow();
  }

  static Optional<Series> in(StateFiles files, Supplier<String> medium, Time time)
      throws IOException {
    Optional<SeriesState> state = files.read(STATE, SeriesState.class);
    return state.isEmpty()
        ? Optional.empty()
        : Optional.of(new Series(files, state.get(), medium, time));
  }

  SeriesState state() {
    return state;
  }

  SeriesName name() {
    return state.name();
  }

  Summary summary() {
    return summaries.getOrDefault(medium.get(), Summary.NONE);
  }

  void change(UnaryOperator<SeriesState> change) throws IOException {
    try (var _ = changing.hold()) {
      SeriesState next = change.apply(state);
      if (!next.equals(state)) files.write(STATE, next);
      state = next;
    }
  }

  /** The uploads as they are now, for reading only. This does not wait for a turn. */
  Uploads look() throws IOException {
    return uploadsIn(files.child(MEDIUM + medium.get()));
  }

  private static Uploads uploadsIn(StateFiles notes) throws IOException {
    Uploads uploads = new Uploads();
    for (String name : notes.names(UPLOAD)) {
      try {
        notes.read(name, Upload.class).ifPresent(uploads::put);
      } catch (NoSuchFileException e) {
        // Retention has just removed it.
      }
    }
    return uploads;
  }

  /**
   * Notes that a download found an object damaged. If another thread has the series open, the note
   * is stored when that thread closes it.
   */
  void suspect(ObjectRef object, String found) throws IOException {
    suspects.add(new Upload.Damage(object, true, found));
    Optional<Open> open = tryToOpen();
    if (open.isPresent()) open.get().close();
  }

  /** Empty while another thread has the series open. */
  Optional<Open> tryToOpen() throws IOException {
    if (!turn.tryAcquire()) return Optional.empty();
    try {
      return Optional.of(new Open(medium.get()));
    } catch (IOException | RuntimeException e) {
      turn.release();
      throw e;
    }
  }

  /** The right to change the series' uploads. Each change is durable when its method returns. */
  final class Open implements Closeable {
    private final Uploads uploads;
    private final String medium;
    private final StateFiles notes;

    private Open(String medium) throws IOException {
      this.medium = medium;
      this.notes = files.child(MEDIUM + medium);
      this.uploads = uploadsIn(notes);
    }

    /** The medium that has these uploads. */
    String medium() {
      return medium;
    }

    Series series() {
      return Series.this;
    }

    Uploads uploads() {
      return uploads;
    }

    /** The upload with its references to pieces, which {@link #uploads} omits. */
    Upload whole(Upload outline) throws IOException {
      return notes
          .read(UPLOAD + outline.id(), Upload.class)
          .orElseThrow(
              () -> new IOException("the note about upload %s is damaged".formatted(outline.id())));
    }

    void put(Upload whole) throws IOException {
      notes.write(UPLOAD + whole.id(), whole);
      uploads.put(whole);
    }

    void change(Upload outline, UnaryOperator<Upload> change) throws IOException {
      put(change.apply(whole(outline)));
    }

    void forget(Upload upload) throws IOException {
      notes.delete(UPLOAD + upload.id());
      uploads.remove(upload);
    }

    private void note(Upload.Damage damage) throws IOException {
      for (Upload upload : uploads.in(Upload.State.STORED)) {
        String object = damage.object().name();
        if (object.startsWith(name().pieces(upload.id()))
            || object.startsWith(name().records(upload.id())))
          change(upload, one -> one.with(Optional.of(damage)));
      }
    }

    /** Updates the summary, and lets the next thread in. */
    @Override
    public void close() throws IOException {
      try {
        for (Upload.Damage damage; (damage = suspects.poll()) != null; ) note(damage);
        Summary next = new SeriesRetention(uploads, state, time.now()).summary();
        if (!next.equals(summaries.get(medium))) notes.write(SUMMARY, next);
        summaries.put(medium, next);
      } finally {
        turn.release();
      }
    }
  }
}

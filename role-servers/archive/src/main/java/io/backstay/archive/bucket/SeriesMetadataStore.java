package io.backstay.archive.bucket;

import io.backstay.bucket.BucketIdentityObject;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.SeriesName;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.wire.BucketInfo;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.function.UnaryOperator;

/**
 * The archive's durable notes about one {@link SeriesName series}: a file for its state, and one
 * for each {@link UploadRecord}. Only the state and a summary stay in memory. Disks that are
 * rotated share the state, but each {@link BucketIdentityObject#medium medium} has its own uploads
 * and summary.
 *
 * <p>An upload, a retention run and the daily check must not overlap, because each decides by what
 * the others change. They take turns through {@link #tryOpenWriter}.
 */
final class SeriesMetadataStore {
  private static final String STATE = "series";
  private static final String UPLOAD = "upload-";
  private static final String SUMMARY = "summary";
  private static final String MEDIUM = "medium-";

  /**
   * The part of {@link BucketInfo.UploadedVolume} that would need all uploads to compute.
   *
   * @param newest with the end of the shortest lock among its own objects
   */
  record Summary(
      int points,
      Optional<Point> newest,
      long neededBytes,
      long expiredBytes,
      Optional<BucketInfo.Damage> damage) {
    static final Summary NONE = new Summary(0, Optional.empty(), 0, 0, Optional.empty());
  }

  /** The bucket that contains the series. */
  interface Bucket {
    /** The medium that was last seen at the bucket's address. */
    String medium();

    /** The series of the other volumes of this volume's VM. */
    List<SeriesMetadataStore> siblingsOf(String volume);
  }

  private final StateFileStore files;
  private final Env env;
  private final Semaphore writePermit = new Semaphore(1);
  private final CloseableLock changeLock = new CloseableLock();
  private final Queue<UploadRecord.Damage> suspects = new ConcurrentLinkedQueue<>();
  private volatile SeriesState state;
  private final Bucket bucket;
  private final Map<String, Summary> summaries = new ConcurrentHashMap<>();

  /** Why the last attempt to upload failed. Forgotten in a restart, after which it is retried. */
  volatile Optional<ErrorInfo> error = Optional.empty();

  private SeriesMetadataStore(StateFileStore files, SeriesState state, Bucket bucket, Env env)
      throws IOException {
    this.files = files;
    this.state = state;
    this.env = env;
    this.bucket = bucket;
    for (String name : files.names(MEDIUM))
      files
          .child(name)
          .read(SUMMARY, Summary.class)
          .ifPresent(summary -> summaries.put(name.substring(MEDIUM.length()), summary));
  }

  /** Opens the series in this directory, or begins it with the given state. */
  static SeriesMetadataStore open(StateFileStore files, SeriesState first, Bucket bucket, Env env)
      throws IOException {
    if (files.read(STATE, SeriesState.class).isEmpty()) files.write(STATE, first);
    return open(files, bucket, env).orElseThrow();
  }

  static Optional<SeriesMetadataStore> open(StateFileStore files, Bucket bucket, Env env)
      throws IOException {
    Optional<SeriesState> state = files.read(STATE, SeriesState.class);
    return state.isEmpty()
        ? Optional.empty()
        : Optional.of(new SeriesMetadataStore(files, state.get(), bucket, env));
  }

  SeriesState state() {
    return state;
  }

  SeriesName name() {
    return state.name();
  }

  Summary summary() {
    return summaries.getOrDefault(bucket.medium(), Summary.NONE);
  }

  void updateState(UnaryOperator<SeriesState> change) throws IOException {
    try (var _ = changeLock.acquire()) {
      SeriesState next = change.apply(state);
      if (!next.equals(state)) files.write(STATE, next);
      state = next;
    }
  }

  /** The uploads as they are now, for reading only. This does not wait for a turn. */
  UploadGraph readUploads() throws IOException {
    return uploadsIn(files.child(MEDIUM + bucket.medium()));
  }

  /** Evaluates retention, aligned with the other volumes of the same VM. */
  SeriesRetention retention(UploadGraph uploads, SeriesState assumed, Instant now)
      throws IOException {
    List<SeriesRetention.Sibling> siblings = new ArrayList<>();
    for (SeriesMetadataStore sibling : bucket.siblingsOf(state.volume()))
      siblings.add(new SeriesRetention.Sibling(sibling.readUploads(), sibling.state));
    return new SeriesRetention(uploads, assumed, siblings, now);
  }

  private static UploadGraph uploadsIn(StateFileStore notes) throws IOException {
    UploadGraph uploads = new UploadGraph();
    for (String name : notes.names(UPLOAD)) {
      try {
        notes.read(name, UploadRecord.class).ifPresent(uploads::put);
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
  void reportDamage(ObjectRef object, String found) throws IOException {
    suspects.add(new UploadRecord.Damage(object, true, found));
    Optional<Writer> open = tryOpenWriter();
    if (open.isPresent()) open.get().close();
  }

  /** Empty while another thread has the series open. */
  Optional<Writer> tryOpenWriter() throws IOException {
    if (!writePermit.tryAcquire()) return Optional.empty();
    try {
      return Optional.of(new Writer(bucket.medium()));
    } catch (IOException | RuntimeException e) {
      writePermit.release();
      throw e;
    }
  }

  /** The right to change the series' uploads. Each change is durable when its method returns. */
  final class Writer implements Closeable {
    private final UploadGraph uploads;
    private final String medium;
    private final StateFileStore uploadFiles;

    private Writer(String medium) throws IOException {
      this.medium = medium;
      this.uploadFiles = files.child(MEDIUM + medium);
      this.uploads = uploadsIn(uploadFiles);
    }

    /** The medium that has these uploads. */
    String medium() {
      return medium;
    }

    SeriesMetadataStore series() {
      return SeriesMetadataStore.this;
    }

    UploadGraph uploads() {
      return uploads;
    }

    SeriesRetention retention(Instant now) throws IOException {
      return series().retention(uploads, state, now);
    }

    /** The upload with its references to pieces, which {@link #uploads} omits. */
    UploadRecord loadWithPieces(UploadRecord outline) throws IOException {
      return uploadFiles
          .read(UPLOAD + outline.id(), UploadRecord.class)
          .orElseThrow(
              () -> new IOException("the note about upload %s is damaged".formatted(outline.id())));
    }

    void put(UploadRecord whole) throws IOException {
      uploadFiles.write(UPLOAD + whole.id(), whole);
      uploads.put(whole);
    }

    void update(UploadRecord outline, UnaryOperator<UploadRecord> change) throws IOException {
      put(change.apply(loadWithPieces(outline)));
    }

    void remove(UploadRecord upload) throws IOException {
      uploadFiles.delete(UPLOAD + upload.id());
      uploads.remove(upload);
    }

    private void recordDamage(UploadRecord.Damage damage) throws IOException {
      for (UploadRecord upload : uploads.inState(UploadRecord.State.STORED)) {
        String object = damage.object().name();
        if (object.startsWith(name().piecePrefix(upload.id()))
            || object.startsWith(name().recordPrefix(upload.id())))
          update(upload, record -> record.withDamage(Optional.of(damage)));
      }
    }

    /** Updates the summary, and lets the next thread in. */
    @Override
    public void close() throws IOException {
      try {
        for (UploadRecord.Damage damage; (damage = suspects.poll()) != null; ) recordDamage(damage);
        Summary next = summarise();
        if (!next.equals(summaries.get(medium))) uploadFiles.write(SUMMARY, next);
        summaries.put(medium, next);
      } finally {
        writePermit.release();
      }
    }

    private Summary summarise() {
      try {
        return retention(env.now()).summary();
      } catch (IOException unreadableSibling) {
        // The summary deletes nothing, so this must not fail an upload. Retention reports the
        // error.
        return new SeriesRetention(uploads, state, List.of(), env.now()).summary();
      }
    }
  }
}

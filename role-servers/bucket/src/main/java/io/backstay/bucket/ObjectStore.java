package io.backstay.bucket;

import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.platform.Env;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * An S3 bucket or a directory. Thread-safe. Objects appear completely or not at all. All methods
 * report the store's failures as {@link BucketException}.
 *
 * <p>Objects get new version ids when a bucket is copied. If a reference names a version that the
 * store does not have, reading and locking therefore use the oldest version with that name.
 */
public interface ObjectStore extends Closeable {
  /** The most entries that one listing request returns. */
  int PAGE_ENTRIES = 1000;

  /** What an entry of a listing stands for. */
  enum EntryKind {
    DATA,
    /** Data in a storage class that must be thawed before it can be read. */
    COLD,
    /** Hides the older versions of a name from ordinary S3 clients. */
    DELETE_MARKER
  }

  /**
   * @param received when the store received this version, by the store's clock
   */
  record Entry(ObjectRef object, EntryKind kind, Instant received) {}

  /** Receives the entries of a listing. */
  interface Visitor {
    void visit(Entry entry) throws IOException;
  }

  /** Opens the store at an address. No request is sent yet. */
  static ObjectStore open(BucketAddress address, Optional<BucketCredentials> credentials, Env env) {
    return address.isDirectory()
        ? new DirectoryObjectStore(Path.of(address.url()), env)
        : new S3ObjectStore(address, credentials.orElseThrow(), env);
  }

  /**
   * Stores the buffer's remaining bytes durably, without changing its position.
   *
   * @param lockedUntil nobody can delete the version before this time, if the store enforces locks
   */
  ObjectRef put(String name, ByteBuffer content, Optional<Instant> lockedUntil) throws IOException;

  /**
   * Appends the whole object to the buffer. An object that is missing, or whose size differs from
   * the reference, counts as {@link BucketException#isDamage damage}.
   */
  void get(ObjectRef object, ByteBuffer into) throws IOException;

  /**
   * Like {@link #get}, but checks only that the object exists and has the right size.
   *
   * @return the object with the version that it has in this store
   */
  ObjectRef requireExists(ObjectRef object) throws IOException;

  /**
   * Visits all versions of all objects whose names start with the prefix. The data versions of one
   * name follow each other, newest first.
   */
  void list(String prefix, Visitor visitor) throws IOException;

  /**
   * Deletes one version or delete marker for good.
   *
   * @return false if the store refuses, usually because of a lock; true if it is gone
   */
  boolean delete(ObjectRef object) throws IOException;

  /** Locks a version in compliance mode. A longer lock stays as it is. */
  void lockVersionUntil(ObjectRef object, Instant until) throws IOException;

  /** The store's own time, to the second; empty if it has no clock. */
  Optional<Instant> fetchServerTime() throws IOException;

  /**
   * The names of the lifecycle rules that would expire or freeze objects under the prefix; empty if
   * the rules cannot be read.
   */
  Optional<List<String>> findHarmfulLifecycleRules() throws IOException;

  @Override
  default void close() {}
}

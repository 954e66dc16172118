package io.backstay.bucket;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.MultipartMessages;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;

/**
 * An object store together with its key. Thread-safe.
 *
 * <pre>
 *   backstay-KEYID-MEDIUM-MAC           the {@link BucketIdentityObject}
 *   kits/WRITER/ID                      a recovery kit, encrypted with the operator's passphrase
 *   catalogs/WRITER/ID                  a copy of the catalog
 *   records/VOLUME/SERIES/UPLOAD/ID     a {@link PointRecord}
 *   pieces/VOLUME/SERIES/UPLOAD/ID      {@link PieceFormat} of the point's data, or a manifest
 *   probes/ID                           left by a {@link BucketCapabilityProbe} until its lock ends
 * </pre>
 *
 * <p>Every part in capitals is random or a pseudonym, and no name is used twice. Records, pieces
 * and catalogs are encrypted with the {@link BucketEncryptionKey}, which is in the kit.
 */
public final class EncryptedBucket {
  public static final String MARKER = "backstay-";
  public static final String KITS = "kits/";
  public static final String CATALOGS = "catalogs/";
  public static final String RECORDS = "records/";
  public static final String PIECES = "pieces/";
  public static final String PROBES = "probes/";

  /** Limits the memory that a forged object can take. The catalog is the largest real one. */
  private static final int SMALL_BYTES_MAX =
      BucketEncryptionKey.maxEncryptedBytes(MultipartMessages.BYTES_MAX);

  /** The limit for records and manifests, of which several are read at once. */
  private static final int RECORD_BYTES_MAX = 4 << 20;

  /** Limits the memory for a listing of records: more than ten years of hourly points. */
  public static final int RECORDS_MAX = 100_000;

  /** The names of all objects except markers. Nothing else in a bucket is read or deleted. */
  private static final Pattern OBJECT_NAME =
      Pattern.compile(
          "(probes|(kits|catalogs)/ID|(records|pieces)/ID/ID/ID)/ID(\\.tmp)?"
              .replace("ID", "[0-9a-f]{16}"));

  private static final int VERSION_CHARACTERS_MAX = 256;

  private final ObjectStore objectStore;
  private final BucketEncryptionKey key;
  private final Env env;

  public EncryptedBucket(ObjectStore objectStore, BucketEncryptionKey key, Env env) {
    this.objectStore = objectStore;
    this.key = key;
    this.env = env;
  }

  public ObjectStore objectStore() {
    return objectStore;
  }

  public BucketEncryptionKey key() {
    return key;
  }

  public Env env() {
    return env;
  }

  /** Receives the pieces of a record, one manifest at a time. */
  public interface PieceBatchConsumer<E extends Exception> {
    void accept(List<ObjectRef> pieces) throws IOException, InterruptedException, E;
  }

  /** 16 random hexadecimal digits. */
  public String newId() {
    return HexFormat.of().toHexDigits(env.random().nextLong());
  }

  /**
   * Checks that this is still a place that the key was made for. Otherwise, uploads could fill the
   * empty mount point of a missing disk.
   *
   * @return the id of the {@link BucketIdentityObject#medium medium}
   */
  public String requireMediumId() throws IOException {
    return findMediumId()
        .orElseThrow(() ->
            new BucketException(
                ErrorInfo.of(ErrorCode.NOT_FOUND, "the bucket does not contain this group's copy")
                    .found("it has no object %s%s-*".formatted(MARKER, key.id()))
                    .next(
                        "if it is a directory, mount its disk; for a new disk or an emptied bucket, repeat 'backstay bucket add'")));
  }

  /** Like {@link #requireMediumId}, but empty if the marker is missing. */
  public Optional<String> findMediumId() throws IOException {
    return BucketIdentityObject.list(objectStore).stream()
        .filter(marker -> marker.isSignedBy(key))
        .map(BucketIdentityObject::medium)
        .min(Comparator.naturalOrder());
  }

  /** Fails if another disk has been mounted since an operation began. Retrying uses that disk. */
  public void requireSameMedium(String expected) throws IOException {
    if (requireMediumId().equals(expected)) return;
    throw new BucketException(
        ErrorInfo.of(
            ErrorCode.UNREACHABLE, "the bucket's disk was exchanged during the operation"));
  }

  /** Encrypts a small object, and stores it under a new name with this prefix. */
  public ObjectRef write(String prefix, byte[] content, Optional<Instant> lockedUntil)
      throws IOException {
    String name = prefix + newId();
    ByteBuffer encrypted =
        ByteBuffer.allocate(BucketEncryptionKey.maxEncryptedBytes(content.length));
    try (var out = key.encryptingChannel(name, encrypted)) {
      out.write(ByteBuffer.wrap(content));
    }
    return objectStore.put(name, encrypted.flip(), lockedUntil);
  }

  /** Downloads and decrypts an object that {@link #write} has stored. */
  public byte[] read(ObjectRef object) throws IOException {
    byte[] encrypted = downloadRaw(objectStore, object);
    ByteBuffer plain = ByteBuffer.allocate(encrypted.length + 1);
    key.decryptingReader(object, ByteBuffer.wrap(encrypted)).read(plain);
    return Arrays.copyOf(plain.array(), plain.position());
  }

  /** Like {@link #read(ObjectRef)}, for a value in CBOR. */
  public <T> T read(ObjectRef object, Class<T> type) throws IOException {
    try {
      return Cbor.read(read(object), type);
    } catch (MalformedFrameException e) {
      throw BucketException.damaged(object, "is not a valid " + type.getSimpleName());
    }
  }

  /** Downloads a small object as it is stored. */
  public static byte[] downloadRaw(ObjectStore objectStore, ObjectRef object) throws IOException {
    boolean isGroupFile = object.name().startsWith(KITS) || object.name().startsWith(CATALOGS);
    if (object.bytes() < 0 || object.bytes() > (isGroupFile ? SMALL_BYTES_MAX : RECORD_BYTES_MAX))
      throw BucketException.damaged(object, "is too large");
    ByteBuffer content = ByteBuffer.allocate((int) object.bytes());
    objectStore.get(object, content);
    return content.array();
  }

  /** Passes all pieces of an upload to the consumer, in the order in which they were stored. */
  public <E extends Exception> void forEachPieceBatch(
      PointRecord.Pieces pieces, PieceBatchConsumer<E> consumer)
      throws IOException, InterruptedException, E {
    for (ObjectRef manifest : pieces.manifests())
      consumer.accept(read(manifest, PointRecord.Manifest.class).pieces());
    consumer.accept(pieces.latest());
  }

  /**
   * Visits the entries with this prefix whose names have our format.
   *
   * @param entriesMax the listing fails if it has more of them
   */
  public static void visitWellNamedEntries(
      ObjectStore objectStore, String prefix, int entriesMax, ObjectStore.Visitor visitor)
      throws IOException {
    AtomicLong entries = new AtomicLong();
    objectStore.list(
        prefix,
        entry -> {
          ObjectRef object = entry.object();
          if (!object.name().startsWith(prefix) || !OBJECT_NAME.matcher(object.name()).matches())
            return;
          if (entries.incrementAndGet() > entriesMax
              || object.version().length() > VERSION_CHARACTERS_MAX)
            throw BucketException.invalidListing(
                "%s has more than %d objects, or an overlong version id"
                    .formatted(prefix, entriesMax));
          visitor.visit(entry);
        });
  }

  /**
   * The first version of each name with this prefix, oldest first. Delete markers and later
   * versions are ignored: no name is used twice, so they can only be an attempt to hide the
   * original.
   */
  public static List<ObjectStore.Entry> listFirstVersions(ObjectStore objectStore, String prefix)
      throws IOException {
    Map<String, ObjectStore.Entry> first = new TreeMap<>();
    visitWellNamedEntries(
        objectStore,
        prefix,
        RECORDS_MAX,
        entry -> {
          String name = entry.object().name();
          if (entry.kind() == ObjectStore.EntryKind.DELETE_MARKER
              || name.endsWith(DirectoryObjectStore.TEMPORARY)) return;
          first.put(name, entry); // Versions are listed newest first.
        });
    return first.values().stream()
        .sorted(Comparator.comparing(ObjectStore.Entry::received))
        .toList();
  }

  /**
   * Deletes all versions and delete markers of our objects with this prefix.
   *
   * @return false if the store refused to delete some of them
   */
  public boolean tryDeleteAllVersions(String prefix) throws IOException {
    // Deleting during a listing can make a store skip entries, so take one page at a time.
    for (List<ObjectRef> previous = List.of(); ; ) {
      List<ObjectRef> page = new ArrayList<>();
      try {
        visitWellNamedEntries(
            objectStore,
            prefix,
            Integer.MAX_VALUE,
            entry -> {
              if (page.size() == ObjectStore.PAGE_ENTRIES) throw new PageFullException();
              page.add(entry.object());
            });
        return tryDeleteAllVersions(page);
      } catch (PageFullException e) {
        // A store may claim to delete objects, and keep them.
        if (page.equals(previous) || !tryDeleteAllVersions(page)) return false;
        previous = page;
      }
    }
  }

  private boolean tryDeleteAllVersions(List<ObjectRef> objects) throws IOException {
    boolean areGone = true;
    for (ObjectRef object : objects) areGone &= objectStore.delete(object);
    return areGone;
  }

  /** Ends a listing early. */
  private static final class PageFullException extends IOException {
    private static final long serialVersionUID = 1L;
  }
}

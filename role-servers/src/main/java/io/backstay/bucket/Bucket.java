package io.backstay.bucket;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.seam.Time;
import io.backstay.wire.Cbor;
import io.backstay.wire.LongMessages;
import io.backstay.wire.MalformedFrameException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * An object store together with its key. Thread-safe.
 *
 * <pre>
 *   backstay-KEYID                      marks the place as belonging to this key
 *   kits/WRITER/ID                      a recovery kit, encrypted with the operator's passphrase
 *   catalogs/WRITER/ID                  a copy of the catalog
 *   records/VOLUME/SERIES/UPLOAD/ID     a {@link PointRecord}
 *   pieces/VOLUME/SERIES/UPLOAD/ID      {@link Frames} of the point's data, or a manifest
 *   probes/ID                           left by a {@link BucketProbe} until its lock ends
 * </pre>
 *
 * <p>Every part in capitals is random or a pseudonym, and no name is used twice. Records, pieces
 * and catalogs are encrypted with the {@link BucketKey}, which is in the kit.
 */
public record Bucket(ObjectStore store, BucketKey key, Time time) {
  public static final String MARKER = "backstay-";
  public static final String KITS = "kits/";
  public static final String CATALOGS = "catalogs/";
  public static final String RECORDS = "records/";
  public static final String PIECES = "pieces/";
  public static final String PROBES = "probes/";

  /** Limits the memory that a forged object can take. The catalog is the largest real one. */
  private static final int SMALL_BYTES_MAX = BucketKey.roomFor(LongMessages.BYTES_MAX);

  /** Receives the pieces of a record, one manifest at a time. */
  public interface Batches<E extends Exception> {
    void accept(List<ObjectRef> pieces) throws IOException, InterruptedException, E;
  }

  /** 16 random hexadecimal digits. */
  public String newId() {
    return HexFormat.of().toHexDigits(time.random().nextLong());
  }

  /**
   * Checks that this is still the place that the key was made for. Otherwise, uploads could fill
   * the empty mount point of a missing disk.
   */
  public void requireMarker() throws IOException {
    if (markers().contains(MARKER + key.id())) return;
    throw new BucketException(
        Refusal.of(RefusalCode.NOT_FOUND, "the bucket does not contain this group's copy")
            .found("the object %s%s is missing".formatted(MARKER, key.id()))
            .next(
                "if it is a directory, mount its disk; if the bucket was emptied, repeat 'backstay bucket add'"));
  }

  Set<String> markers() throws IOException {
    Set<String> names = new HashSet<>();
    store.list(MARKER, entry -> names.add(entry.object().name()));
    names.removeIf(name -> !name.matches(MARKER + "\\p{XDigit}{16}"));
    return names;
  }

  /** Encrypts a small object, and stores it under a new name with this prefix. */
  public ObjectRef write(String prefix, byte[] content, Optional<Instant> lockedUntil)
      throws IOException {
    String name = prefix + newId();
    ByteBuffer encrypted = ByteBuffer.allocate(BucketKey.roomFor(content.length));
    try (var out = key.encrypting(name, encrypted)) {
      out.write(ByteBuffer.wrap(content));
    }
    return store.put(name, encrypted.flip(), lockedUntil);
  }

  /** Downloads and decrypts an object that {@link #write} has stored. */
  public byte[] read(ObjectRef object) throws IOException {
    byte[] encrypted = download(store, object);
    ByteBuffer plain = ByteBuffer.allocate(encrypted.length + 1);
    key.decrypting(object, ByteBuffer.wrap(encrypted)).read(plain);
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
  public static byte[] download(ObjectStore store, ObjectRef object) throws IOException {
    if (object.bytes() > SMALL_BYTES_MAX) throw BucketException.damaged(object, "is too large");
    ByteBuffer content = ByteBuffer.allocate((int) object.bytes());
    store.get(object, content);
    return content.array();
  }

  /** Passes all pieces of an upload to the consumer, in the order in which they were stored. */
  public <E extends Exception> void forEachBatch(PointRecord.Pieces pieces, Batches<E> consumer)
      throws IOException, InterruptedException, E {
    for (ObjectRef manifest : pieces.manifests())
      consumer.accept(read(manifest, PointRecord.Manifest.class).pieces());
    consumer.accept(pieces.latest());
  }

  /**
   * The first version of each name with this prefix, oldest first. Delete markers and later
   * versions are ignored: no name is used twice, so they can only be an attempt to hide the
   * original (rule Q9).
   */
  public static List<ObjectStore.Entry> originals(ObjectStore store, String prefix)
      throws IOException {
    Map<String, ObjectStore.Entry> first = new TreeMap<>();
    store.list(
        prefix,
        entry -> {
          String name = entry.object().name();
          if (entry.kind() == ObjectStore.Kind.DELETE_MARKER || !name.matches(".*/\\p{XDigit}{16}"))
            return;
          first.put(name, entry); // Versions are listed newest first.
        });
    return first.values().stream()
        .sorted(Comparator.comparing(ObjectStore.Entry::received))
        .toList();
  }

  /**
   * Deletes all versions and markers with this prefix.
   *
   * @return false if the store refused to delete some of them
   */
  public boolean deleteAll(String prefix) throws IOException {
    // Deleting during a listing can make a store skip entries, so take one page at a time.
    while (true) {
      List<ObjectRef> page = new ArrayList<>();
      try {
        store.list(
            prefix,
            entry -> {
              if (page.size() == ObjectStore.PAGE_ENTRIES) throw new PageIsFull();
              page.add(entry.object());
            });
        return deleteAll(page);
      } catch (PageIsFull e) {
        if (!deleteAll(page)) return false;
      }
    }
  }

  private boolean deleteAll(List<ObjectRef> objects) throws IOException {
    boolean areGone = true;
    for (ObjectRef object : objects) areGone &= store.delete(object);
    return areGone;
  }

  /** Ends a listing early. */
  private static final class PageIsFull extends IOException {
    private static final long serialVersionUID = 1L;
  }
}

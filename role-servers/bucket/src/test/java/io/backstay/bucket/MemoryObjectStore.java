package io.backstay.bucket;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** The in-memory fake of an S3 bucket with versions and enforced locks. It can inject faults. */
public final class MemoryObjectStore implements ObjectStore {
  /** Runs before and after each request; it may throw, as the network or a crash would. */
  public interface FaultHook {
    void onRequest(String request, String name) throws IOException;
  }

  private static final class Version {
    final String id;
    final Instant received;
    EntryKind kind;
    ByteBuffer content;
    Instant lockedUntil;

    Version(String id, Instant received, EntryKind kind, ByteBuffer content, Instant lockedUntil) {
      this.id = id;
      this.received = received;
      this.kind = kind;
      this.content = content;
      this.lockedUntil = lockedUntil;
    }
  }

  private final Supplier<Instant> fetchServerTime;

  /** Newest version first. */
  private final NavigableMap<String, List<Version>> objects = new TreeMap<>();

  private long versions;
  public volatile FaultHook faults = (_, _) -> {};

  /** Whether a listing omits an entry. */
  public volatile Predicate<ObjectRef> omits = _ -> false;

  public volatile boolean allowsDeletion = true;

  public MemoryObjectStore(Supplier<Instant> fetchServerTime) {
    this.fetchServerTime = fetchServerTime;
  }

  @Override
  public synchronized ObjectRef put(String name, ByteBuffer content, Optional<Instant> lockedUntil)
      throws IOException {
    faults.onRequest("put", name);
    ByteBuffer copy = ByteBuffer.allocate(content.remaining()).put(content.duplicate()).flip();
    ObjectRef stored = add(name, EntryKind.DATA, copy, lockedUntil.orElse(Instant.MIN));
    faults.onRequest("after put", name);
    return stored;
  }

  private ObjectRef add(String name, EntryKind kind, ByteBuffer content, Instant lockedUntil) {
    Version version =
        new Version("v" + ++versions, fetchServerTime.get(), kind, content, lockedUntil);
    objects.computeIfAbsent(name, _ -> new ArrayList<>()).addFirst(version);
    return new ObjectRef(name, version.id, content.remaining());
  }

  @Override
  public synchronized void get(ObjectRef object, ByteBuffer into) throws IOException {
    requireExists(object);
    if (version(object).kind == EntryKind.COLD)
      throw BucketException.damaged(object, "is in cold storage");
    into.put(version(object).content.duplicate());
  }

  @Override
  public synchronized ObjectRef requireExists(ObjectRef object) throws IOException {
    faults.onRequest("get", object.name());
    int bytes = version(object).content.remaining();
    if (bytes != object.bytes()) throw BucketException.sizeMismatch(object, bytes);
    return new ObjectRef(object.name(), version(object).id, bytes);
  }

  private Version version(ObjectRef object) throws BucketException {
    return find(object)
        .or(() ->
            objects.getOrDefault(object.name(), List.of()).reversed().stream()
                .filter(version -> version.kind != EntryKind.DELETE_MARKER)
                .findFirst())
        .orElseThrow(() -> BucketException.damaged(object, "is missing"));
  }

  private Optional<Version> find(ObjectRef object) {
    return objects.getOrDefault(object.name(), List.of()).stream()
        .filter(version -> version.id.equals(object.version()))
        .findFirst();
  }

  @Override
  public void list(String prefix, Visitor visitor) throws IOException {
    faults.onRequest("list", prefix);
    for (Entry entry : entries(prefix)) if (!omits.test(entry.object())) visitor.visit(entry);
  }

  /** A listing without faults. */
  public synchronized List<Entry> entries(String prefix) {
    List<Entry> all = new ArrayList<>();
    objects
        .subMap(prefix, prefix + Character.MAX_VALUE)
        .forEach((name, known) ->
            known.forEach(version ->
                all.add(
                    new Entry(
                        new ObjectRef(name, version.id, version.content.remaining()),
                        version.kind,
                        version.received))));
    return all;
  }

  @Override
  public synchronized boolean delete(ObjectRef object) throws IOException {
    faults.onRequest("delete", object.name());
    if (!allowsDeletion) return false;
    if (find(object)
        .filter(version -> version.lockedUntil.isAfter(fetchServerTime.get()))
        .isPresent()) return false;
    expire(object);
    faults.onRequest("after delete", object.name());
    return true;
  }

  /** Deletes an object version even if it is locked, to simulate a store that loses data. */
  public synchronized void expire(ObjectRef object) {
    find(object).ifPresent(version -> objects.get(object.name()).remove(version));
    objects.remove(object.name(), List.of());
  }

  /** Does what an ordinary S3 deletion does. */
  public synchronized void addDeleteMarker(String name) {
    add(name, EntryKind.DELETE_MARKER, ByteBuffer.allocate(0), Instant.MIN);
  }

  public synchronized void moveToColdStorage(ObjectRef object) throws BucketException {
    version(object).kind = EntryKind.COLD;
  }

  /** Changes a version's bytes in place, as a faulty store might. */
  public synchronized void corrupt(ObjectRef object, UnaryOperator<ByteBuffer> change)
      throws BucketException {
    version(object).content = change.apply(version(object).content);
  }

  public synchronized ByteBuffer content(ObjectRef object) throws BucketException {
    return version(object).content.duplicate();
  }

  @Override
  public synchronized void lockVersionUntil(ObjectRef object, Instant until) throws IOException {
    faults.onRequest("lock", object.name());
    Version version = version(object);
    if (until.isAfter(version.lockedUntil)) version.lockedUntil = until;
  }

  @Override
  public Optional<Instant> fetchServerTime() {
    return Optional.of(fetchServerTime.get());
  }

  @Override
  public Optional<List<String>> findHarmfulLifecycleRules() {
    return Optional.of(List.of());
  }
}

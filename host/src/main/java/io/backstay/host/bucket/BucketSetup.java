package io.backstay.host.bucket;

import io.backstay.bucket.BucketKey;
import io.backstay.client.connection.BucketCalls;
import io.backstay.host.group.Layout;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.BucketSettings;
import io.backstay.model.Bytes;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.policy.BucketChoice;
import io.backstay.seam.Time;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds, changes and removes buckets. This runs on the first host, outside of any workflow, because
 * a workflow's history would record the credentials. Every method can be repeated after a failure.
 *
 * <p>Adding a bucket takes these steps, each durable before the next one starts:
 *
 * <pre>
 *   store the new key, marked as removed
 *   each archive tests the bucket, and marks it as belonging to that key
 *   store the settings
 *   send them to the archives, with a recovery kit that contains them
 * </pre>
 */
public final class BucketSetup {
  private static final Logger LOG = LoggerFactory.getLogger(BucketSetup.class);

  /**
   * What an operator asks for.
   *
   * @param lock empty to keep the present setting, or to have no locks in a new bucket
   * @param archives empty to keep the present setting, or for all archives in a new bucket
   */
  public record Wanted(
      String name,
      BucketAddress address,
      Optional<BucketCredentials> credentials,
      Optional<Duration> lock,
      List<String> archives) {}

  private final Layout layout;
  private final BucketFiles files;
  private final Servers servers;
  private final Time time;

  public BucketSetup(Layout layout, Servers servers, Time time) {
    this.layout = layout;
    this.files = new BucketFiles(layout);
    this.servers = servers;
    this.time = time;
  }

  /**
   * Adds a bucket, or changes the address, the credentials, the lock or the archives of an existing
   * one.
   *
   * @param kitKey becomes the key of the group's recovery kits
   * @return the archives that could not be told, with the reasons
   */
  public Map<String, String> add(Wanted wanted, KitKey kitKey)
      throws RefusedException, IOException, InterruptedException {
    CatalogView view = currentCatalog();
    requireFree(wanted, view);
    Optional<BucketSettings> known = existing(wanted, view);
    Optional<BucketSettings> present = known.filter(one -> !one.removed());
    var settings =
        new BucketSettings(
            wanted.name(),
            wanted.address(),
            wanted.credentials(),
            known.map(BucketSettings::key).orElseGet(BucketKey::generate),
            wanted
                .lock()
                .or(() ->
                    present.filter(_ -> !wanted.address().isDirectory()).map(BucketSettings::lock))
                .orElse(Duration.ZERO),
            wanted.archives().isEmpty()
                ? present.map(BucketSettings::archives).orElse(List.of())
                : wanted.archives(),
            // Keep the stored history id. A group that was restored from a copy, perhaps only as a
            // test, must stay read-only until 'bucket resume', even if its credentials change.
            present.map(BucketSettings::history).orElse(view.mark().history().id()),
            known.flatMap(BucketSettings::before),
            false);
    if (known.isEmpty())
      files.write(settings.copy().credentials(Optional.empty()).removed(true).build());
    if (settings.history().equals(view.mark().history().id()))
      probe(settings, view, known.isEmpty());
    kitKey.write(layout.directory());
    files.write(settings);
    return share();
  }

  /**
   * The bucket that the request changes or adds again; empty for a new one. A bucket is recognised
   * by the key in its marker, so it can move. Its address decides only if there is no marker.
   */
  private Optional<BucketSettings> existing(Wanted wanted, CatalogView view)
      throws RefusedException, IOException, InterruptedException {
    List<BucketSettings> all = files.all();
    Optional<BucketSettings> named =
        all.stream().filter(one -> !one.removed() && one.name().equals(wanted.name())).findFirst();
    if (named.isPresent() && isAt(named.get(), wanted.address())) return named;
    List<String> keyIds = identify(wanted, named, view);
    Optional<BucketSettings> there =
        all.stream()
            .filter(one ->
                keyIds.isEmpty()
                    ? isAt(one, wanted.address())
                    : keyIds.contains(new BucketKey(one.key()).id()))
            .min(Comparator.comparing(BucketSettings::removed));
    if (named.isPresent() && !named.equals(there))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.ALREADY_EXISTS,
                  "the bucket %s is at %s already".formatted(wanted.name(), named.get().address()))
              .found("%s does not contain its copy".formatted(wanted.address()))
              .next(
                  "to move the bucket, first copy all its objects; to start a new one, choose another name, or run: backstay bucket remove "
                      + wanted.name()));
    if (named.isEmpty() && there.filter(one -> !one.removed()).isPresent())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.ALREADY_EXISTS,
                  "%s belongs to the bucket %s already"
                      .formatted(wanted.address(), there.get().name()))
              .next(
                  "use that name to change its address or settings; to rename it, first run: backstay bucket remove "
                      + there.get().name()));
    return there;
  }

  private List<String> identify(Wanted wanted, Optional<BucketSettings> named, CatalogView view)
      throws RefusedException, IOException, InterruptedException {
    List<String> archives =
        BucketChoice.archives(view).stream()
            .filter(archive ->
                wanted.archives().isEmpty()
                    ? named.map(one -> one.isUsedBy(archive)).orElse(true)
                    : wanted.archives().contains(archive))
            .toList();
    if (archives.isEmpty()) return List.of();
    var command = new BucketCommand.IdentifyBucket(wanted.address(), wanted.credentials());
    try {
      return new BucketCalls(servers)
          .ask(archives.getFirst(), command, Reply.BucketKeys.class)
          .keyIds();
    } catch (RefusedException e) {
      throw failedTest(e.refusal(), archives.getFirst(), archives.size());
    }
  }

  private static boolean isAt(BucketSettings settings, BucketAddress address) {
    return settings.address().url().equals(address.url())
        && settings.address().endpoint().equals(address.endpoint());
  }

  private CatalogView currentCatalog() throws RefusedException, IOException, InterruptedException {
    CatalogView view = servers.catalog();
    if (!view.isCopy()) return view;
    throw new RefusedException(
        Refusal.of(RefusalCode.UNREACHABLE, "the catalog cannot be reached")
            .next("start the group with 'backstay up', then try again"));
  }

  private void requireFree(Wanted wanted, CatalogView view) throws RefusedException {
    Names.requireNew("bucket", wanted.name());
    if (view.server(wanted.name()).isPresent())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.ALREADY_EXISTS,
                  "a server is named %s already".formatted(wanted.name()))
              .next("choose another name for the bucket"));
    for (String archive : wanted.archives())
      if (!BucketChoice.archives(view).contains(archive))
        throw new RefusedException(
            Refusal.of(RefusalCode.UNKNOWN_SERVER, "there is no archive named " + archive)
                .next("to see all servers: backstay server list"));
  }

  private void probe(BucketSettings settings, CatalogView view, boolean isNew)
      throws RefusedException, IOException, InterruptedException {
    List<String> archives =
        BucketChoice.archives(view).stream().filter(settings::isUsedBy).toList();
    for (String archive : archives) {
      try {
        new BucketCalls(servers)
            .ask(archive, new BucketCommand.ProbeBucket(settings), Reply.Done.class);
      } catch (RefusedException e) {
        // If the bucket may bear this key's mark by now, the next attempt needs the same key.
        if (isNew
            && archive.equals(archives.getFirst())
            && e.refusal().code().advice() == RefusalCode.Advice.REFUSE) files.delete(settings);
        throw failedTest(e.refusal(), archive, archives.size());
      }
    }
  }

  private static RefusedException failedTest(Refusal why, String archive, int archives) {
    return new RefusedException(
        why.attempted(
                "test the bucket from %s: %s"
                    .formatted(archive, why.attempted())
                    .replaceFirst(": (test the bucket)?$", ""))
            .next(
                archives == 1
                    ? why.next()
                    : why.next() + "; to use the bucket from only some archives, add --server"));
  }

  /**
   * Lets the group write to a bucket again after it was restarted from a copy (rule Q7).
   *
   * @return the archives that could not be told, with the reasons
   */
  public Map<String, String> resume(String name)
      throws RefusedException, IOException, InterruptedException {
    CatalogView view = currentCatalog();
    BucketSettings settings = named(name).copy().history(view.mark().history().id()).build();
    probe(settings, view, false);
    files.write(settings);
    return share();
  }

  /**
   * Stops using a bucket. Its content and its key are kept.
   *
   * @return the archives that could not be told, with the reasons
   */
  public Map<String, String> remove(String name)
      throws RefusedException, IOException, InterruptedException {
    files.write(named(name).copy().credentials(Optional.empty()).removed(true).build());
    return share();
  }

  private BucketSettings named(String name) throws RefusedException, IOException {
    List<BucketSettings> all = files.all().stream().filter(one -> !one.removed()).toList();
    return all.stream()
        .filter(one -> one.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(RefusalCode.NOT_FOUND, "there is no bucket '%s'".formatted(name))
                    .found(
                        all.isEmpty()
                            ? "no buckets"
                            : "buckets "
                                + Names.some(all.stream().map(BucketSettings::name).toList()))
                    .next("to add one: backstay bucket add --help")));
  }

  /**
   * Sends each archive its buckets and the current recovery kit. An archive ignores what it has
   * already, so this is cheap to repeat.
   *
   * @return the archives that could not be told, with the reasons
   */
  public Map<String, String> share() throws IOException, InterruptedException {
    Optional<KitKey> key = KitKey.read(layout.directory()).filter(KitKey::hasPassphrase);
    if (!files.exist() || key.isEmpty()) return Map.of();
    // The archives upload their own, fresher copy of the catalog beside the kit.
    RecoveryKit kit = RecoveryKit.of(layout.directory(), time.now()).withoutCatalog();
    List<BucketSettings> all = BucketFiles.in(kit);
    Bytes encrypted = Bytes.of(kit.encrypted(key.get(), time.random()));
    Map<String, String> missed = new TreeMap<>();
    for (String archive : BucketChoice.archives(servers.catalog())) {
      List<BucketSettings> own = all.stream().filter(one -> one.isUsedBy(archive)).toList();
      try {
        servers.tell(archive, new BucketCommand.UseBuckets(own, encrypted, kit.digest(key.get())));
      } catch (IOException | RefusedException e) {
        LOG.warn("{} did not get the settings of its buckets: {}", archive, e.getMessage());
        missed.put(archive, e.getMessage());
      }
    }
    return missed;
  }
}

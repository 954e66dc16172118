package io.backstay.host.bucket;

import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.client.connection.BucketRpcClient;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.BucketSettings;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.platform.Env;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.core.DurationParser;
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
public final class BucketAdmin {
  private static final Logger LOG = LoggerFactory.getLogger(BucketAdmin.class);

  /**
   * What an operator asks for.
   *
   * @param lock empty to keep the present setting, or to have no locks in a new bucket
   * @param archives empty to keep the present setting, or for all archives in a new bucket
   */
  public record AddRequest(
      String name,
      BucketAddress address,
      Optional<BucketCredentials> credentials,
      Optional<Duration> lock,
      List<String> archives) {
    public AddRequest {
      if (credentials.flatMap(BucketCredentials::sessionToken).isPresent())
        throw new IllegalArgumentException(
            "temporary credentials would expire; the archives need an access key without a session token");
      lock.ifPresent(time -> BucketSettings.requireValidLock(address, time));
    }
  }

  private final GroupLayout layout;
  private final BucketSettingsStore files;
  private final ServerRpc servers;
  private final Env env;

  public BucketAdmin(GroupLayout layout, ServerRpc servers, Env env) {
    this.layout = layout;
    this.files = new BucketSettingsStore(layout);
    this.servers = servers;
    this.env = env;
  }

  /**
   * Adds a bucket, or changes the address, the credentials, the lock or the archives of an existing
   * one.
   *
   * @param kitKey becomes the key of the group's recovery kits
   * @return the archives that could not be told, with the reasons
   */
  public Map<String, String> addOrUpdate(AddRequest request, KitKey kitKey)
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = currentCatalog();
    requireFree(request, view);
    Optional<BucketSettings> known = existing(request, view);
    Optional<BucketSettings> present = known.filter(settings -> !settings.removed());
    var settings =
        new BucketSettings(
            request.name(),
            request.address(),
            request.credentials(),
            known.map(BucketSettings::key).orElseGet(BucketEncryptionKey::generate),
            request
                .lock()
                .or(() ->
                    present.filter(_ -> !request.address().isDirectory()).map(BucketSettings::lock))
                .orElse(Duration.ZERO),
            request.archives().isEmpty()
                ? present.map(BucketSettings::archives).orElse(List.of())
                : request.archives(),
            // Keep the stored history id. A group that was restored from a copy, perhaps only as a
            // test, must stay read-only until 'bucket resume', even if its credentials change.
            present.map(BucketSettings::history).orElse(view.version().history().id()),
            known.flatMap(BucketSettings::before),
            false);
    if (known.isEmpty())
      files.write(settings.toBuilder().credentials(Optional.empty()).removed(true).build());
    if (settings.history().equals(view.version().history().id()))
      probe(settings, view, known.isEmpty());
    kitKey.write(layout.directory());
    files.write(settings);
    return distributeSettings();
  }

  /**
   * The bucket that the request changes or adds again; empty for a new one. A bucket is recognised
   * by the key in its marker, so it can move. Its address decides only if there is no marker.
   */
  private Optional<BucketSettings> existing(AddRequest request, CatalogView view)
      throws BackstayException, IOException, InterruptedException {
    List<BucketSettings> all = files.all();
    Optional<BucketSettings> named =
        all.stream()
            .filter(settings -> !settings.removed() && settings.name().equals(request.name()))
            .findFirst();
    if (named.isPresent() && isAt(named.get(), request.address())) return named;
    List<String> keyIds = identify(request, named, view);
    Optional<BucketSettings> there =
        all.stream()
            .filter(settings ->
                keyIds.isEmpty()
                    ? isAt(settings, request.address())
                    : keyIds.contains(new BucketEncryptionKey(settings.key()).id()))
            .min(Comparator.comparing(BucketSettings::removed));
    if (named.isPresent() && !named.equals(there))
      throw ErrorCode.ALREADY_EXISTS
          .exception(
              "the bucket %s is at %s already".formatted(request.name(), named.get().address()))
          .found("%s does not contain its copy".formatted(request.address()))
          .next(
              "to move the bucket, first copy all its objects; to start a new one, choose another name, or run: backstay bucket remove "
                  + request.name());
    if (named.isEmpty() && there.filter(settings -> !settings.removed()).isPresent())
      throw ErrorCode.ALREADY_EXISTS
          .exception(
              "%s belongs to the bucket %s already"
                  .formatted(request.address(), there.get().name()))
          .next(
              "use that name to change its address or settings; to rename it, first run: backstay bucket remove "
                  + there.get().name());
    return there;
  }

  private List<String> identify(
      AddRequest request, Optional<BucketSettings> named, CatalogView view)
      throws BackstayException, IOException, InterruptedException {
    List<String> archives =
        BucketArchiveSelector.allArchiveNames(view).stream()
            .filter(archive ->
                request.archives().isEmpty()
                    ? named.map(settings -> settings.isUsedByArchive(archive)).orElse(true)
                    : request.archives().contains(archive))
            .toList();
    if (archives.isEmpty()) return List.of();
    var command = new BucketCommand.FindEncryptionKeyIds(request.address(), request.credentials());
    try {
      return new BucketRpcClient(servers)
          .call(archives.getFirst(), command, Reply.EncryptionKeyIds.class)
          .keyIds();
    } catch (BackstayException e) {
      throw probeError(e.error(), archives.getFirst(), archives.size());
    }
  }

  private static boolean isAt(BucketSettings settings, BucketAddress address) {
    return settings.address().url().equals(address.url())
        && settings.address().endpoint().equals(address.endpoint());
  }

  private CatalogView currentCatalog() throws BackstayException, IOException, InterruptedException {
    CatalogView view = servers.fetchCatalog();
    if (!view.isCopy()) return view;
    throw ErrorCode.UNREACHABLE
        .exception("the catalog cannot be reached")
        .next("start the group with 'backstay up', then try again");
  }

  private void requireFree(AddRequest request, CatalogView view) throws BackstayException {
    Names.requireValidUnquarantined("bucket", request.name());
    if (view.findServer(request.name()).isPresent())
      throw ErrorCode.ALREADY_EXISTS
          .exception("a server is named %s already".formatted(request.name()))
          .next("choose another name for the bucket");
    for (String archive : request.archives())
      if (!BucketArchiveSelector.allArchiveNames(view).contains(archive))
        throw ErrorCode.UNKNOWN_SERVER
            .exception("there is no archive named " + archive)
            .next("to see all servers: backstay server list");
  }

  private void probe(BucketSettings settings, CatalogView view, boolean isNew)
      throws BackstayException, IOException, InterruptedException {
    List<String> archives =
        BucketArchiveSelector.allArchiveNames(view).stream()
            .filter(settings::isUsedByArchive)
            .toList();
    for (String archive : archives) {
      try {
        new BucketRpcClient(servers)
            .call(archive, new BucketCommand.ProbeAndClaimBucket(settings), Reply.Done.class);
      } catch (BackstayException e) {
        // If the bucket may bear this key's mark by now, the next attempt needs the same key.
        if (isNew
            && archive.equals(archives.getFirst())
            && e.error().code().retryAdvice() == ErrorCode.RetryAdvice.REFUSE)
          files.delete(settings);
        throw probeError(e.error(), archive, archives.size());
      }
    }
  }

  private static BackstayException probeError(ErrorInfo reason, String archive, int archives) {
    return new BackstayException(
        reason
            .attempted(
                "test the bucket from %s: %s"
                    .formatted(archive, reason.attempted())
                    .replaceFirst(": (test the bucket)?$", ""))
            .next(
                archives == 1
                    ? reason.next()
                    : reason.next() + "; to use the bucket from only some archives, add --server"));
  }

  /**
   * Lets the group write to a bucket again after it was restarted from a copy.
   *
   * @return the archives that could not be told, with the reasons
   */
  public Map<String, String> resumeWrites(String name)
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = currentCatalog();
    BucketSettings settings =
        requireBucket(name).toBuilder().history(view.version().history().id()).build();
    probe(settings, view, false);
    files.write(settings);
    return distributeSettings();
  }

  /**
   * Stops using a bucket. Its content and its key are kept.
   *
   * @return the archives that could not be told, with the reasons
   */
  public Map<String, String> remove(String name)
      throws BackstayException, IOException, InterruptedException {
    files.write(
        requireBucket(name).toBuilder().credentials(Optional.empty()).removed(true).build());
    return distributeSettings();
  }

  private BucketSettings requireBucket(String name) throws BackstayException, IOException {
    List<BucketSettings> all =
        files.all().stream().filter(settings -> !settings.removed()).toList();
    return all.stream()
        .filter(settings -> settings.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            ErrorCode.NOT_FOUND
                .exception("there is no bucket '%s'".formatted(name))
                .found(
                    all.isEmpty()
                        ? "no buckets"
                        : "buckets "
                            + Names.formatFirstFew(all.stream().map(BucketSettings::name).toList()))
                .next("to add one: backstay bucket add --help"));
  }

  /**
   * Sends each archive its buckets and the current recovery kit. An archive ignores what it has
   * already, so this is cheap to repeat.
   *
   * @return the archives that could not be told, with the reasons
   */
  public Map<String, String> distributeSettings() throws IOException, InterruptedException {
    Optional<KitKey> key = KitKey.read(layout.directory()).filter(KitKey::hasPassphrase);
    if (!files.hasBuckets() || key.isEmpty()) return Map.of();
    // The archives upload their own, fresher copy of the catalog beside the kit.
    RecoveryKit kit =
        RecoveryKit.fromGroupDirectory(layout.directory(), env.now()).withoutCatalog();
    List<BucketSettings> all = BucketSettingsStore.readFromKit(kit);
    Bytes encrypted = Bytes.of(kit.encrypt(key.get(), env.random()));
    Map<String, String> missed = new TreeMap<>();
    for (String archive : BucketArchiveSelector.allArchiveNames(servers.fetchCatalog())) {
      List<BucketSettings> own =
          all.stream().filter(settings -> settings.isUsedByArchive(archive)).toList();
      try {
        servers.callExpectingSuccess(
            archive, new BucketCommand.ConfigureBuckets(own, encrypted, kit.digest(key.get())));
      } catch (IOException | BackstayException e) {
        LOG.warn("{} did not get the settings of its buckets: {}", archive, e.getMessage());
        missed.put(archive, e.getMessage());
      }
    }
    return missed;
  }

  /**
   * Parses a duration, or "off" for zero. Locks are extended once a day, so a shorter one would
   * lapse in between.
   */
  public static Duration parseLock(String text) {
    if (text.equals("off")) return Duration.ZERO;
    Duration lock = DurationParser.parse(text);
    if (lock.compareTo(BucketInfo.CHECK_INTERVAL.multipliedBy(2)) >= 0) return lock;
    throw new IllegalArgumentException("--lock %s: a lock must last at least 2d".formatted(text));
  }
}

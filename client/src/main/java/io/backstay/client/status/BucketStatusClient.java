package io.backstay.client.status;

import io.backstay.client.connection.FanOutResult;
import io.backstay.client.connection.PartialResult;
import io.backstay.diagnosis.Problem;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The state of the group's buckets. Adding one needs the first host's files, so it is not here. */
public final class BucketStatusClient {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  private final ServerRpc servers;
  private final Env env;

  public BucketStatusClient(ServerRpc servers, Env env) {
    this.servers = servers;
    this.env = env;
  }

  /**
   * @param name empty for all buckets
   * @throws BackstayException {@code not-found} if no archive uses a bucket with that name
   */
  public PartialResult<List<BucketStatus>> status(Optional<String> name)
      throws BackstayException, IOException, InterruptedException {
    FanOutResult<Reply.Volumes> reported = queryArchives(new Command.ListVolumes());
    List<BucketStatus> all = BucketStatus.fromReplies(reported.replies());
    List<BucketStatus> wanted =
        all.stream().filter(bucket -> name.map(bucket.name()::equals).orElse(true)).toList();
    if (name.isEmpty() || !wanted.isEmpty()) return reported.toPartialResult(wanted);
    reported.requireAnySuccess("find the bucket " + name.get());
    throw ErrorCode.NOT_FOUND
        .exception("no reachable archive uses a bucket named '%s'".formatted(name.get()))
        .found(
            all.isEmpty()
                ? "no buckets"
                : "buckets " + Names.formatFirstFew(all.stream().map(BucketStatus::name).toList()))
        .next("to add one: backstay bucket add --help");
  }

  private FanOutResult<Reply.Volumes> queryArchives(Command.ListVolumes which)
      throws IOException, InterruptedException {
    return FanOutResult.callAll(
        servers, FanOutResult.serversWithRoles(servers, Role.ARCHIVE), which, Reply.Volumes.class);
  }

  /**
   * Makes each archive do its daily check now, and waits for the outcome.
   *
   * @param acknowledge whether to stop reporting the objects that were hidden until now
   */
  public PartialResult<List<BucketStatus>> runDailyCheck(String name, boolean acknowledge)
      throws BackstayException, IOException, InterruptedException {
    for (BucketStatus bucket : status(Optional.of(name)).value())
      for (String archive : bucket.archives())
        servers.callExpectingSuccess(
            archive, new BucketCommand.StartBucketContentCheck(name, acknowledge));
    // Only the bucket's state is needed, so ask about a volume that is unlikely to exist.
    while (queryArchives(new Command.ListVolumes(name)).replies().values().stream()
        .anyMatch(volumes -> volumes.findBucket(name).filter(BucketInfo::checking).isPresent()))
      env.sleep(POLL_INTERVAL);
    return status(Optional.of(name));
  }

  /** The findings about one bucket, as {@code doctor} would report them. */
  public List<Problem> problems(String name) throws IOException, InterruptedException {
    return BucketDiagnoser.diagnose(
            queryArchives(new Command.ListVolumes()).replies(),
            servers.fetchCatalog().volumes(),
            env.now())
        .stream()
        .filter(problem -> problem.subject().server().equals(Optional.of(name)))
        .toList();
  }
}

package io.backstay.client.status;

import io.backstay.client.connection.Partial;
import io.backstay.client.connection.ServerAnswers;
import io.backstay.diagnosis.Problem;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.seam.Time;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.BucketFacts;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The state of the group's buckets. Adding one needs the first host's files, so it is not here. */
public final class BucketClient {
  private static final Duration LOOK_EVERY = Duration.ofMillis(200);

  private final Servers servers;
  private final Time time;

  public BucketClient(Servers servers, Time time) {
    this.servers = servers;
    this.time = time;
  }

  /**
   * @param name empty for all buckets
   * @throws RefusedException {@code not-found} if no archive uses a bucket with that name
   */
  public Partial<List<BucketStatus>> status(Optional<String> name)
      throws RefusedException, IOException, InterruptedException {
    ServerAnswers<Reply.Volumes> told = ask(new Command.ListVolumes());
    List<BucketStatus> all = BucketStatus.in(told.answers());
    List<BucketStatus> wanted =
        all.stream().filter(one -> name.map(one.name()::equals).orElse(true)).toList();
    if (name.isEmpty() || !wanted.isEmpty()) return told.partial(wanted);
    told.orRefused("find the bucket " + name.get());
    throw new RefusedException(
        Refusal.of(
                RefusalCode.NOT_FOUND,
                "no reachable archive uses a bucket named '%s'".formatted(name.get()))
            .found(
                all.isEmpty()
                    ? "no buckets"
                    : "buckets " + Names.some(all.stream().map(BucketStatus::name).toList()))
            .next("to add one: backstay bucket add --help"));
  }

  private ServerAnswers<Reply.Volumes> ask(Command.ListVolumes which)
      throws IOException, InterruptedException {
    return ServerAnswers.ask(
        servers, ServerAnswers.names(servers, Role.ARCHIVE), which, Reply.Volumes.class);
  }

  /**
   * Makes each archive do its daily check now, and waits for the outcome.
   *
   * @param acknowledge whether to stop reporting the objects that were hidden until now
   */
  public Partial<List<BucketStatus>> check(String name, boolean acknowledge)
      throws RefusedException, IOException, InterruptedException {
    for (BucketStatus bucket : status(Optional.of(name)).value())
      for (String archive : bucket.archives())
        servers.tell(archive, new BucketCommand.CheckBucket(name, acknowledge));
    // Only the bucket's state is needed, so ask about a volume that is unlikely to exist.
    while (ask(new Command.ListVolumes(name)).answers().values().stream()
        .anyMatch(one -> one.bucket(name).filter(BucketFacts::checking).isPresent()))
      time.sleep(LOOK_EVERY);
    return status(Optional.of(name));
  }

  /** The findings about one bucket, as {@code doctor} would report them. */
  public List<Problem> problems(String name) throws IOException, InterruptedException {
    return BucketProblems.in(
            ask(new Command.ListVolumes()).answers(), servers.catalog().volumes(), time.now())
        .stream()
        .filter(one -> one.on().server().equals(Optional.of(name)))
        .toList();
  }
}

package io.backstay.cli.bucket;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ObjectStoreOptions;
import io.backstay.cli.command.PassphraseOption;
import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.status.BucketStatus;
import io.backstay.diagnosis.Problem;
import io.backstay.host.bucket.BucketAdmin;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code bucket add | status | check | resume | remove}, and the commands that need no group. */
@Command(
    name = "bucket",
    description =
        "Keep a compressed, encrypted copy in an S3 bucket or a directory, optionally locked against deletion. A bucket's name works like an archive's in 'replicate', 'policy add --copy', 'point list', 'retention apply', 'verify' and 'drill restore'.",
    footer = {
      "  backstay bucket add cloud s3://backups/site1 --lock 30d",
      "  backstay replicate vol0 --to cloud",
      "  backstay bucket restore s3://backups/site1 vol0 --to vol0.img"
    })
public final class BucketCommands {
  static final String URL = "s3://BUCKET/PREFIX, or a directory.";

  private BucketCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new BucketCommands())
        .addSubcommand(new Add().bindContext(cliContext))
        .addSubcommand(new Status().bindContext(cliContext))
        .addSubcommand(new Check().bindContext(cliContext))
        .addSubcommand(new Resume().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext))
        .addSubcommand(new StandaloneBucketCommands.Points().bindContext(cliContext))
        .addSubcommand(new StandaloneBucketCommands.Restore().bindContext(cliContext))
        .addSubcommand(new StandaloneBucketCommands.Delete().bindContext(cliContext));
  }

  /** A command that changes a bucket's settings. */
  abstract static class SettingsChangeCommand extends CliCommand {
    @Parameters(index = "0", paramLabel = "NAME", description = "Name of the bucket in this group.")
    String name;

    /**
     * Waits until each archive has uploaded the recovery kit and read it back, then prints the
     * bucket's status. Returns the exit code.
     */
    int awaitKitUpload(Map<String, String> missed, String next)
        throws BackstayException, IOException, InterruptedException {
      PartialResult<List<BucketStatus>> checked =
          cliContext.client().buckets().runDailyCheck(name, false);
      BucketStatus bucket = checked.value().getFirst();
      print(
          bucket,
          _ ->
              BucketFormatter.format(bucket)
                  + (bucket.errors().isEmpty() ? "\n\nnext: " + next : ""));
      return bucket.errors().isEmpty() ? exitCode(missed) : CommandError.EXIT_FINDINGS;
    }

    int exitCode(Map<String, String> missed) {
      missed.forEach((archive, reason) ->
          cliContext.printProgress(
              "%s gets the new settings within an hour of its return: %s"
                  .formatted(archive, reason)));
      return missed.isEmpty() ? 0 : CommandError.EXIT_PARTIAL;
    }
  }

  @Command(
      name = "add",
      description = {
        "Add a bucket, after testing it from each archive. The S3 bucket or the directory must exist. Run this on the first host. Repeat it to change the credentials, the lock or the archives, to follow a bucket to a new address, or to prepare another disk for rotation.",
        "",
        "The bucket gets its own encryption key, which is stored in the recovery kit, and the kit is stored in the bucket. The command therefore asks for the kit's passphrase, or sets one. Without that passphrase, nobody can restore from the bucket."
      },
      footer = {
        "  backstay bucket add cloud s3://backups/site1 --region eu-central-1 --lock 30d",
        "  backstay bucket add ceph s3://backups --endpoint https://rgw.example.com",
        "  backstay bucket add usb /media/usb/backstay --server a0"
      })
  static final class Add extends SettingsChangeCommand {
    @Parameters(index = "1", paramLabel = "URL", description = URL)
    private String url;

    @Option(
        names = "--lock",
        paramLabel = "TIME",
        description =
            "Keep all retained points locked for at least this long, such as 30d. Nobody can delete locked data, not even you. Needs S3 Object Lock. 'off' stops setting locks.")
    private String lock;

    @Option(
        names = "--server",
        split = ",",
        paramLabel = "SERVER",
        description =
            "The archives that use the bucket. Default: all, including those added later.")
    private List<String> archives = List.of();

    @Mixin private ObjectStoreOptions store;
    @Mixin private PassphraseOption passphrase;

    @Override
    public Integer call() throws Exception {
      BucketAddress address = store.parseAddress(url);
      Optional<Duration> locked = Optional.ofNullable(lock).map(BucketAdmin::parseLock);
      BucketAdmin setup = cliContext.localGroup().bucketAdmin();
      Optional<BucketCredentials> credentials = store.credentials(cliContext, address);

      var addRequest = new BucketAdmin.AddRequest(name, address, credentials, locked, archives);
      return awaitKitUpload(
          setup.addOrUpdate(
              addRequest, passphrase.unlockOrCreateKitKey(cliContext, "add the bucket " + name)),
          "backstay replicate VOLUME --to %1$s, or: backstay policy add --copy %1$s"
              .formatted(name));
    }
  }

  @Command(
      name = "status",
      description =
          "Show what each bucket holds, and this month's requests and downloads. NEEDED: data of the points that retention keeps. EXPIRED: data that waits for its lock to end. Unknown data, such as the uploads of a lost archive, is never deleted automatically.",
      footer = {"  backstay bucket status", "  backstay bucket status cloud -o json"})
  static final class Status extends CliCommand {
    @Parameters(arity = "0..1", paramLabel = "NAME", description = "Show only this bucket.")
    private Optional<String> name = Optional.empty();

    @Override
    public Integer call() throws Exception {
      PartialResult<List<BucketStatus>> found = cliContext.client().buckets().status(name);
      cliContext.output().printList(found.value(), () -> BucketFormatter.format(found.value()));
      return BucketFormatter.reportUnreachable(cliContext, found);
    }
  }

  @Command(
      name = "check",
      description =
          "Do the daily check now: list the bucket, look for missing, hidden and cold objects, and extend the locks. Exit code 10: there are findings. To read a point's data, use 'backstay verify --archive NAME'.",
      footer = "  backstay bucket check cloud")
  static final class Check extends CliCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the bucket.")
    private String name;

    @Option(
        names = "--acknowledge",
        description =
            "Stop reporting the objects that somebody has hidden or overwritten until now.")
    private boolean acknowledge;

    @Override
    public Integer call() throws Exception {
      PartialResult<List<BucketStatus>> checked =
          cliContext.client().buckets().runDailyCheck(name, acknowledge);
      List<Problem> problems = cliContext.client().buckets().problems(name);
      BucketStatus bucket = checked.value().getFirst();
      print(
          new CheckResult(bucket, problems.stream().map(Problem::summary).toList()),
          _ -> BucketFormatter.formatCheck(bucket, problems));
      return problems.isEmpty()
          ? BucketFormatter.reportUnreachable(cliContext, checked)
          : CommandError.EXIT_FINDINGS;
    }
  }

  /**
   * @param findings one line for each; {@code doctor} explains them
   */
  record CheckResult(BucketStatus bucket, List<String> findings) {}

  @Command(
      name = "resume",
      description =
          "Let the group write to a bucket again. A group that was restarted from a recovery kit or a copy of its catalog only reads its buckets, because it may be a rehearsal. The next upload of each volume is a full image.",
      footer = "  backstay bucket resume cloud")
  static final class Resume extends SettingsChangeCommand {
    @Override
    public Integer call() throws Exception {
      return awaitKitUpload(
          cliContext.localGroup().bucketAdmin().resumeWrites(name),
          "schedules upload again by themselves; to upload now: backstay replicate VOLUME --to "
              + name);
    }
  }

  @Command(
      name = "remove",
      description =
          "Stop using a bucket, and end the uploads to it. Nothing in it is deleted, and it can still be restored from or added again. Its locks are no longer extended.",
      footer = "  backstay bucket remove cloud")
  static final class Remove extends SettingsChangeCommand {
    @Override
    public Integer call() throws Exception {
      Map<String, String> missed = cliContext.localGroup().bucketAdmin().remove(name);
      print(
          new RemoveResult(name),
          _ ->
              "%s was removed, and nothing in it was deleted; also remove the schedules that name it"
                  .formatted(name));
      return exitCode(missed);
    }
  }

  record RemoveResult(String bucket) {}
}

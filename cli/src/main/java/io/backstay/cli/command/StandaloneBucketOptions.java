package io.backstay.cli.command;

import io.backstay.cli.terminal.LocalTimeFormat;
import io.backstay.host.bucket.StandaloneBucket;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of the commands that read a bucket without a group. */
public final class StandaloneBucketOptions {
  @Mixin private ObjectStoreOptions store;

  @Option(
      names = "--before",
      paramLabel = "TIME",
      description =
          "Ignore everything that the store received from this time on, such as what an intruder has added: '2026-11-21 08:00'.")
  private String before;

  /** Asks for the credentials and the passphrase, and opens the recovery kit in the bucket. */
  public StandaloneBucket open(CliContext cliContext, String url, PassphraseOption passphrase)
      throws IOException, BackstayException {
    if (!ObjectStoreOptions.isBucketUrl(url))
      throw ErrorCode.NOT_FOUND
          .exception("'%s' is neither an s3:// address nor a directory".formatted(url))
          .next(
              "mount the directory's disk. If this is a bucket's name, 'backstay bucket status' shows its address");
    BucketAddress address = store.parseAddress(url);
    Optional<Instant> limit =
        Optional.ofNullable(before)
            .map(text -> LocalTimeFormat.systemDefault().parse(text, cliContext.env().now()));
    var access =
        new StandaloneBucket.AccessOptions(address, store.credentials(cliContext, address), limit);
    return StandaloneBucket.open(
        access, passphrase.read(cliContext, "read " + address), cliContext.env());
  }
}

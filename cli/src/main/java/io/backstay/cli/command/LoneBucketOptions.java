package io.backstay.cli.command;

import io.backstay.cli.terminal.LocalTime;
import io.backstay.host.bucket.LoneBucket;
import io.backstay.model.BucketAddress;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of the commands that read a bucket without a group. */
public final class LoneBucketOptions {
  @Mixin private StoreOptions store;

  @Option(
      names = "--before",
      paramLabel = "TIME",
      description =
          "Ignore everything that the store received from this time on, such as what an intruder has added: '2026-11-21 08:00'.")
  private String before;

  /** Asks for the credentials and the passphrase, and opens the recovery kit in the bucket. */
  public LoneBucket open(Shell shell, String url, PassphraseOption passphrase)
      throws IOException, RefusedException {
    if (!StoreOptions.isAddress(url))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.NOT_FOUND,
                  "'%s' is neither an s3:// address nor a directory".formatted(url))
              .next(
                  "mount the directory's disk. If this is a bucket's name, 'backstay bucket status' shows its address"));
    BucketAddress address = store.address(url);
    Optional<Instant> limit =
        Optional.ofNullable(before)
            .map(text -> LocalTime.ofThisMachine().read(text, shell.time().now()));
    var access = new LoneBucket.Access(address, store.credentials(shell, address), limit);
    return LoneBucket.open(access, passphrase.read(shell, "read " + address), shell.time());
  }
}

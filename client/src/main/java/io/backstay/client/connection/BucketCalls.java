package io.backstay.client.connection;

import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.policy.BucketChoice;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;

/** Reaches a bucket through an archive, since only archives have its credentials. */
public record BucketCalls(Servers servers) {
  /** Asks all archives about their buckets, with their copies of one volume or of all. */
  public BucketChoice choice(Command.ListVolumes which) throws IOException, InterruptedException {
    CatalogView view = servers.catalog();
    return new BucketChoice(
        view,
        ServerAnswers.ask(servers, BucketChoice.archives(view), which, Reply.Volumes.class)
            .answers());
  }

  /** Whether the name is that of a bucket, as far as the archives can tell. */
  public boolean mayExist(String name) throws IOException, InterruptedException {
    // Only the list of buckets is needed, so ask about a volume that is unlikely to exist.
    return BucketChoice.mayBeBucket(servers.catalog(), name)
        && choice(new Command.ListVolumes(name)).mayExist(name);
  }

  /**
   * Sends a command until the archive has the store's answer. The archive waits a few seconds
   * before each refusal, and gives up on a store that does not answer.
   */
  public <T extends Reply> T ask(String archive, Command command, Class<T> expected)
      throws RefusedException, IOException, InterruptedException {
    while (true) {
      try {
        return servers.ask(archive, command, expected);
      } catch (RefusedException e) {
        if (e.refusal().code() != RefusalCode.PENDING) throw e;
      }
    }
  }
}

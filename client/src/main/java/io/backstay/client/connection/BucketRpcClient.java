package io.backstay.client.connection;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;

/** Reaches a bucket through an archive, since only archives have its credentials. */
public final class BucketRpcClient {
  private final ServerRpc servers;

  public BucketRpcClient(ServerRpc servers) {
    this.servers = servers;
  }

  /** Asks all archives about their buckets, with their copies of one volume or of all. */
  public BucketArchiveSelector queryBuckets(Command.ListVolumes which)
      throws IOException, InterruptedException {
    CatalogView view = servers.fetchCatalog();
    return new BucketArchiveSelector(
        view,
        FanOutResult.callAll(
                servers, BucketArchiveSelector.allArchiveNames(view), which, Reply.Volumes.class)
            .replies());
  }

  /** Whether the name is that of a bucket, as far as the archives can tell. */
  public boolean bucketMayExist(String name) throws IOException, InterruptedException {
    // Only the list of buckets is needed, so ask about a volume that is unlikely to exist.
    return BucketArchiveSelector.mayBeBucket(servers.fetchCatalog(), name)
        && queryBuckets(new Command.ListVolumes(name)).bucketMayExist(name);
  }

  /**
   * Sends a command until the archive has the store's answer. The archive waits a few seconds
   * before each refusal, and gives up on a store that does not answer.
   */
  public <T extends Reply> T call(String archive, Command command, Class<T> expected)
      throws BackstayException, IOException, InterruptedException {
    while (true) {
      try {
        return servers.query(archive, command, expected);
      } catch (BackstayException e) {
        if (e.error().code() != ErrorCode.PENDING) throw e;
      }
    }
  }
}

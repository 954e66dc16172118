package io.backstay.bucket;

import io.backstay.fake.FuzzCorpus;
import io.backstay.fake.MemoryDisk;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.transfer.TransferListener;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A Jazzer target. The input is a record that an intruder has encrypted with the bucket's key. */
public class RecordFuzzTest {
  private static final String ID = "0123456789abcdef";
  private static final BucketEncryptionKey KEY =
      new BucketEncryptionKey(BucketEncryptionKey.generate());
  private static final PieceBufferPool MEMORY = new PieceBufferPool(BufferPool::allocateAligned);

  public static void fuzzerTestOneInput(byte[] input) throws Exception {

    MemoryObjectStore store = new MemoryObjectStore(() -> Instant.EPOCH);
    EncryptedBucket bucket = new EncryptedBucket(store, KEY, Env.system());
    // The seed's names are replaced, because they depend on the key.
    String volume = KEY.pseudonymizeName("vol0");
    byte[] record =
        new String(input, StandardCharsets.ISO_8859_1)
            .replace("v".repeat(16), volume)
            .getBytes(StandardCharsets.ISO_8859_1);
    bucket.write(new SeriesName(volume, ID).recordPrefix(ID), record, Optional.empty());
    for (StoredPoint point : new PointIndex(bucket).list(volume, _ -> true).points())
      try (BlockDevice device =
          new MemoryDisk().directory("/restore").createDevice("image", 1 << 20)) {
        new PointDownloader(bucket, MEMORY, TransferListener.NONE, 0).restore(point, device, 0);
      } catch (BucketException e) {
        // Its pieces are missing.
      }
  }

  @Test
  void everyKnownInputIsReadOrRefused() throws Exception {
    FuzzCorpus.replay(getClass(), RecordFuzzTest::fuzzerTestOneInput);
  }
}

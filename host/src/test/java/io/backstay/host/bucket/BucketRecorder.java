package io.backstay.host.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.backstay.authority.Signer;
import io.backstay.bucket.BucketCapabilityProbe;
import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.bucket.ChangeSource;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ExtentSink;
import io.backstay.bucket.ObjectLockPolicy;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceBufferPool;
import io.backstay.bucket.PieceUploader;
import io.backstay.bucket.PointRecord;
import io.backstay.bucket.SeriesName;
import io.backstay.device.PathHandle;
import io.backstay.fake.RecordFixtures;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketSettings;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.transfer.TransferListener;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.Message;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Writes the bucket that {@link BucketFormatIT} reads. */
final class BucketRecorder {
  private static final int MIB = 1 << 20;
  private static final String VOLUME = "vol0";
  private static final String HISTORY = "0000000a";
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private BucketRecorder() {}

  /** Replaces the bucket in {@code target} with that of a new group. */
  static void record(Path target, GroupLayout layout, char[] passphrase) throws Exception {
    try (PathHandle parent = PathHandle.createDirectories(target.getParent())) {
      parent.deleteChildTree(target.getFileName().toString());
    }
    Files.createDirectory(target);
    Env env = Env.system();
    GroupConfigFile group;
    try (GroupSetup setup = new GroupSetup(layout, env)) {
      group = setup.createOrUpdateFiles(GroupStartOptions.DEFAULT);
    }
    var settings =
        new BucketSettings(
            "offsite",
            BucketAddress.withDefaultEndpoint("/mnt/offsite"),
            Optional.empty(),
            BucketEncryptionKey.generate(),
            Duration.ZERO,
            List.of(),
            HISTORY,
            Optional.empty(),
            false);
    new BucketSettingsStore(layout).write(settings);
    byte[] kit =
        RecoveryKit.fromGroupDirectory(layout.directory(), START)
            .encrypt(KitKey.of(passphrase, env.random()), env.random());

    try (ObjectStore store =
        ObjectStore.open(
            BucketAddress.withDefaultEndpoint(target.toString()), Optional.empty(), env)) {
      EncryptedBucket bucket =
          new EncryptedBucket(store, new BucketEncryptionKey(settings.key()), env);
      new BucketCapabilityProbe(bucket).probeAndWriteMarker(Duration.ZERO);
      String writer = bucket.newId() + "/";
      store.put(
          EncryptedBucket.KITS + writer + bucket.newId(), ByteBuffer.wrap(kit), Optional.empty());
      bucket.write(
          EncryptedBucket.CATALOGS + writer, catalog(layout, group).encode(), Optional.empty());
      var series = new SeriesName(bucket.key().pseudonymizeName(VOLUME), bucket.newId());
      String full =
          upload(bucket, series, 0, Optional.empty(), Map.of(512, "first", 2 * MIB, "gone"));
      upload(bucket, series, 1, Optional.of(full), Map.of(MIB, "second", 2 * MIB, ""));
    }
  }

  private static CatalogCopy catalog(GroupLayout layout, GroupConfigFile group) throws IOException {
    Signer signer =
        Signer.load(
            layout.certificatesDirectory().resolve("c0-signing.key"),
            layout.certificatesDirectory().resolve("c0-signing.crt"));
    var volume =
        VolumeRecord.builder()
            .version(1)
            .volume(VOLUME)
            .kind(VolumeKind.PLAIN)
            .sizeBytes(3 * MIB)
            .device("/disk.img")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build();
    var records =
        RecordFixtures.catalogRecords(
            new CatalogVersion(new GroupHistory(HISTORY, List.of()), 1),
            group.group(),
            group.servers(),
            List.of(signer.sign(volume)),
            List.of());
    return new CatalogCopy(
        START, records.withProof(signer.sign(Cbor.write(CatalogDigest.of(records)))));
  }

  /** Returns the id of the upload. */
  private static String upload(
      EncryptedBucket bucket,
      SeriesName series,
      long gid,
      Optional<String> base,
      Map<Integer, String> texts)
      throws Exception {
    Instant time = START.plusSeconds(gid);
    var point =
        new Point(gid, time, Optional.empty(), true, 3 * MIB, 0, Point.ConsistencyProof.FROZEN);
    var origin =
        new Message.ImageLogStart(
            new LogSession(1, new SessionUuid(1, 1), Optional.of(0L), 0),
            RecordFixtures.cut(1, 0, gid, time, Optional.empty(), true, Optional.empty()));
    var empty =
        new PointRecord(
            bucket.newId(),
            series,
            VOLUME,
            1,
            "a0",
            HISTORY,
            point,
            origin,
            base,
            PointRecord.Pieces.NONE);
    var upload =
        new PieceUploader(
            bucket,
            new PieceBufferPool(BufferPool::allocateAligned),
            PieceUploader.Limits.DEFAULT,
            new ObjectLockPolicy(bucket, Duration.ZERO),
            TransferListener.NONE,
            0);
    PointRecord record =
        upload.upload(new PieceUploader.Progress(empty, 0), new TextSectors(texts), _ -> {});
    bucket.write(series.recordPrefix(record.id()), Cbor.write(record), Optional.empty());
    return record.id();
  }

  /** Sectors that begin with a text, by offset. An empty text zeroes the sector. */
  private record TextSectors(Map<Integer, String> texts) implements ChangeSource {
    @Override
    public Span spanAt(long offset) {
      return new Span(offset, offset + MIB, false);
    }

    @Override
    public void read(Span span, ByteBuffer scratch, ExtentSink receiver) throws IOException {
      for (var text : texts.entrySet()) {
        int offset = text.getKey();
        if (offset < span.from() || offset >= span.to()) continue;
        if (text.getValue().isEmpty()) receiver.writeZeroes(offset, 512);
        else
          receiver.writeData(
              offset,
              scratch.clear().put(Arrays.copyOf(text.getValue().getBytes(UTF_8), 512)).flip());
      }
    }

    @Override
    public void close() {}
  }
}

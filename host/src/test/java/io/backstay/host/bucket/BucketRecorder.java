package io.backstay.host.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.backstay.authority.Signer;
import io.backstay.bucket.Bucket;
import io.backstay.bucket.BucketKey;
import io.backstay.bucket.BucketProbe;
import io.backstay.bucket.Changes;
import io.backstay.bucket.Extents;
import io.backstay.bucket.ObjectLocks;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceMemory;
import io.backstay.bucket.PieceUpload;
import io.backstay.bucket.PointRecord;
import io.backstay.bucket.SeriesName;
import io.backstay.device.PathHandle;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketSettings;
import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Session;
import io.backstay.model.VolumeKind;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.transfer.Transfer;
import io.backstay.twin.Brief;
import io.backstay.wire.CatalogProof;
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
  static void record(Path target, Layout layout, char[] passphrase) throws Exception {
    try (PathHandle parent = PathHandle.createDirectories(target.getParent())) {
      parent.deleteTree(target.getFileName().toString());
    }
    Files.createDirectory(target);
    Time time = Time.system();
    GroupFile group;
    try (Setup setup = new Setup(layout, time)) {
      group = setup.make(GroupOptions.DEFAULT);
    }
    var settings =
        new BucketSettings(
            "offsite",
            BucketAddress.of("/mnt/offsite"),
            Optional.empty(),
            BucketKey.generate(),
            Duration.ZERO,
            List.of(),
            HISTORY,
            Optional.empty(),
            false);
    new BucketFiles(layout).write(settings);
    byte[] kit =
        RecoveryKit.of(layout.directory(), START)
            .encrypted(KitKey.of(passphrase, time.random()), time.random());

    try (ObjectStore store =
        ObjectStore.at(BucketAddress.of(target.toString()), Optional.empty(), time)) {
      Bucket bucket = new Bucket(store, new BucketKey(settings.key()), time);
      new BucketProbe(bucket).run(Duration.ZERO);
      String writer = bucket.newId() + "/";
      store.put(Bucket.KITS + writer + bucket.newId(), ByteBuffer.wrap(kit), Optional.empty());
      bucket.write(Bucket.CATALOGS + writer, catalog(layout, group).encode(), Optional.empty());
      var series = new SeriesName(bucket.key().pseudonym(VOLUME), bucket.newId());
      String full =
          upload(bucket, series, 0, Optional.empty(), Map.of(512, "first", 2 * MIB, "gone"));
      upload(bucket, series, 1, Optional.of(full), Map.of(MIB, "second", 2 * MIB, ""));
    }
  }

  private static CatalogCopy catalog(Layout layout, GroupFile group) throws IOException {
    Signer signer =
        Signer.load(
            layout.certificates().resolve("c0-signing.key"),
            layout.certificates().resolve("c0-signing.crt"));
    var volume =
        ProtectionRecord.builder()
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
        Brief.catalogRecords(
            new CatalogMark(new History(HISTORY, List.of()), 1),
            group.group(),
            group.servers(),
            List.of(signer.sign(volume)),
            List.of());
    return new CatalogCopy(
        START, records.provenBy(signer.sign(Cbor.write(CatalogProof.of(records)))));
  }

  /** Returns the id of the upload. */
  private static String upload(
      Bucket bucket, SeriesName series, long gid, Optional<String> base, Map<Integer, String> texts)
      throws Exception {
    Instant time = START.plusSeconds(gid);
    var point = new Point(gid, time, Optional.empty(), true, 3 * MIB, 0, Point.Proof.FROZEN);
    var origin =
        new Message.LogOrigin(
            new Session(1, new SessionUuid(1, 1), Optional.of(0L), 0),
            Brief.cut(1, 0, gid, time, Optional.empty(), true, Optional.empty()));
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
        new PieceUpload(
            bucket,
            new PieceMemory(BufferPool::aligned),
            PieceUpload.Limits.DEFAULT,
            new ObjectLocks(bucket, Duration.ZERO),
            Transfer.UNHEARD,
            0);
    PointRecord record =
        upload.run(new PieceUpload.Progress(empty, 0), new TextSectors(texts), _ -> {});
    bucket.write(series.records(record.id()), Cbor.write(record), Optional.empty());
    return record.id();
  }

  /** Sectors that begin with a text, by offset. An empty text zeroes the sector. */
  private record TextSectors(Map<Integer, String> texts) implements Changes {
    @Override
    public Span at(long offset) {
      return new Span(offset, offset + MIB, false);
    }

    @Override
    public void read(Span span, ByteBuffer scratch, Extents receiver) throws IOException {
      for (var text : texts.entrySet()) {
        int offset = text.getKey();
        if (offset < span.from() || offset >= span.to()) continue;
        if (text.getValue().isEmpty()) receiver.zeroes(offset, 512);
        else
          receiver.data(
              offset,
              scratch.clear().put(Arrays.copyOf(text.getValue().getBytes(UTF_8), 512)).flip());
      }
    }

    @Override
    public void close() {}
  }
}

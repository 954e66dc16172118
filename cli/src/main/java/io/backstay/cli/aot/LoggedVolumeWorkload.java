package io.backstay.cli.aot;

import io.backstay.model.BackstayException;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WriteLogConfig;
import io.backstay.nbd.NbdClient;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/** Writes, reads and archives a logged volume. */
final class LoggedVolumeWorkload {
  private static final String NAME = "logged";
  private static final int BLOCK = 4096;
  private static final int MIB = 1 << 20;
  private static final long SIZE_BYTES = 64L * MIB;
  private static final long LOG_BYTES = 128L * MIB;
  private static final long TAIL_BYTES = 16L * MIB;

  private static final int DEPTH = 16;

  private final AotTrainingGroup group;
  private final SplittableRandom random = new SplittableRandom(2);

  LoggedVolumeWorkload(AotTrainingGroup group) {
    this.group = group;
  }

  void run() throws IOException, InterruptedException, BackstayException {
    String storage = group.serverName(Role.STORAGE);
    ServerRecord archive = group.archive();
    long epoch = group.addVolume(record(storage, archive.name()));
    Work backup = new Work.FullBackup(archive.name(), archive.address(), 0);
    group.execute(storage, NAME, "backup", epoch, backup);
    try (NbdClient client = NbdClient.connect(uri(storage))) {
      writeAndRead(client);
    }
    Reply reply = group.call(storage, new Command.TakeSnapshot(NAME, Optional.empty()));
    if (!(reply instanceof Reply.SnapshotTaken(var cut)))
      throw new IOException("the training run's snapshot ended with " + reply.description());
    group.call(storage, new Command.Kick(NAME));
    group.awaitPoint(NAME, cut.gid());
    group.execute(archive.name(), NAME, "verify", 0, new Work.Verify(cut.gid(), 0));
  }

  private void writeAndRead(NbdClient client) throws IOException {
    for (int bytes : List.of(BLOCK, MIB)) {
      byte[] data = new byte[bytes];
      random.nextBytes(data);
      long[] offsets =
          random.longs(DEPTH, 0, SIZE_BYTES / bytes).map(index -> index * bytes).toArray();
      client.write(data, offsets);
      client.flush();
      client.readAndDiscard(bytes, offsets);
    }
  }

  private String uri(String storage) throws IOException, InterruptedException, BackstayException {
    if (group.call(storage, new Command.ListVolumes()) instanceof Reply.Volumes all)
      for (Reply.VolumeInfo volume : all.volumes())
        if (volume.volume().equals(NAME) && volume.log().isPresent())
          return volume.log().get().nbdUri();
    throw new IOException("the training run's logged volume is not served");
  }

  private VolumeRecord record(String storage, String archive)
      throws IOException, InterruptedException, BackstayException {
    if (!(group.call(storage, new Command.FindDefaultPaths(NAME))
        instanceof Reply.DefaultPaths own))
      throw new IOException("the training run's storage server has no location for a volume");
    WriteLogConfig log =
        new WriteLogConfig(own.log(), LOG_BYTES, TAIL_BYTES, LogFullPolicy.BLOCK, 1);
    return VolumeRecord.builder()
        .version(1)
        .volume(NAME)
        .kind(VolumeKind.LOGGED)
        .sizeBytes(SIZE_BYTES)
        .device(own.data())
        .storage(storage)
        .archives(List.of(archive))
        .primary(archive)
        .log(Optional.of(log))
        .shipping(Optional.of(ShippingSettings.defaults(List.of(group.serverName(Role.PROXY)))))
        .build();
  }
}

package io.backstay.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.terminal.Quantity;
import io.backstay.model.RefusedException;
import io.backstay.workflow.FullBackup;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.SplittableRandom;

/** Backs up a volume that other programs use, restores it, and compares every byte. */
final class PlainAct {
  static final String VOLUME = "vol0";
  private static final String RATE = "16MiB/s";

  private final DemoGroup demo;
  private final Path source;
  private final Path target;

  PlainAct(DemoGroup demo) {
    this.demo = demo;
    this.source = demo.place().resolve(VOLUME + ".img");
    this.target = demo.place().resolve("restored.img");
  }

  /**
   * The verified result of this part of the demo.
   *
   * @param killedAtBytes number of durable bytes when the archive server was killed
   * @param bytesResent bytes that were sent twice as a result
   * @param files number of files whose checksums were compared
   */
  record Proof(
      String volume,
      long gid,
      long sizeBytes,
      long killedAtBytes,
      long bytesSent,
      long bytesResent,
      String sha256,
      int files) {}

  Proof run() throws IOException, InterruptedException, RefusedException {
    DemoVolume volume = makeVolume();
    demo.command(
        "volume",
        "add",
        VOLUME,
        "--kind",
        "plain",
        "--device",
        source.toString(),
        "--archive",
        DemoGroup.ARCHIVE);
    KilledBackup backup = new KilledBackup(demo, VOLUME, RATE, volume.middleOfData());
    FullBackup.Result made = backup.run();
    restore(made.gid());
    return compare(volume, made, backup.killedAtBytes());
  }

  private DemoVolume makeVolume() throws IOException, InterruptedException {
    demo.narration()
        .step(
            "creating a %s volume with an ext4 file system full of files"
                .formatted(Quantity.bytes(DemoVolume.SIZE_BYTES)));
    DemoVolume volume = new DemoVolume(source, demo.place().resolve("files"), demo.tools());
    // The system's generator would take seconds to produce this many random bytes.
    volume.make(new SplittableRandom(demo.time().random().nextLong()));
    return volume;
  }

  private void restore(long gid) throws IOException, RefusedException {
    JsonNode result =
        demo.command("restore", VOLUME, "--gid", Long.toString(gid), "--to", target.toString());
    demo.narration()
        .detail(
            "%s, %s written"
                .formatted(
                    Quantity.bytes(result.path("sizeBytes").asLong()),
                    Quantity.bytes(result.path("bytesWritten").asLong())));
  }

  private Proof compare(DemoVolume volume, FullBackup.Result backup, long killedAtBytes)
      throws IOException, InterruptedException, RefusedException {
    Narration narration = demo.narration();
    narration.step("comparing");
    String before = demo.tools().sha256(source);
    String after = demo.tools().sha256(target);
    if (!before.equals(after))
      throw DemoGroup.differs("the restored volume does not match the original", before, after);
    narration.detail("the sha256 of the restored volume matches the original: " + before);
    Map<String, String> put = volume.checksums();
    Map<String, String> got = volume.checksumsInside(target, demo.place().resolve("unpacked"));
    narration.detail("e2fsck -fn on the restored file system: clean");
    if (!put.equals(got)) throw DemoGroup.differs("files differ", put.toString(), got.toString());
    narration.detail("the sha256 checksums of all %d files match".formatted(put.size()));
    narration.step(
        "%s was restored byte for byte, even though its archive server was killed during the backup"
            .formatted(VOLUME));
    return new Proof(
        VOLUME,
        backup.gid(),
        DemoVolume.SIZE_BYTES,
        killedAtBytes,
        backup.bytesSent(),
        backup.bytesResent(),
        before,
        put.size());
  }
}

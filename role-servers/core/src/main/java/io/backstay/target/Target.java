package io.backstay.target;

import io.backstay.metadata.MetadataFile;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Time;
import io.backstay.transfer.DeviceSink;
import io.backstay.transfer.RangeSink;
import io.backstay.wire.Message;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** An open restore target. It resumes where the last attempt stopped. */
public final class Target implements RangeSink, AutoCloseable {

  interface Ending {
    /** Once all data is durable, gives the target its final name or writes its first MiB. */
    void complete(TargetRecord record, Optional<BlockDevice> device)
        throws RefusedException, IOException;

    /** Called when the target is recorded as complete: deletes the temporary files. */
    void tidy() throws IOException;

    void closed() throws IOException;
  }

  private final MetadataFile<TargetRecord> file;
  private final Time time;
  private final Optional<BlockDevice> device;
  private final Optional<DeviceSink> sink;
  private final Ending ending;
  private TargetRecord record;

  /**
   * @param device empty if everything is written
   */
  Target(
      MetadataFile<TargetRecord> file,
      TargetRecord record,
      Time time,
      Optional<BlockDevice> device,
      Ending ending) {
    this.file = file;
    this.record = record;
    this.time = time;
    this.device = device;
    this.sink = device.map(open -> new DeviceSink(open, record.before()));
    this.ending = ending;
  }

  public boolean complete() {
    return record.progress() == TargetRecord.Progress.COMPLETE;
  }

  /** All data before this offset is durable. */
  public long resumeAt() {
    return record.durable();
  }

  @Override
  public void write(Message.ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
    sink.orElseThrow().write(chunk, data);
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    sink.orElseThrow().zero(offset, lengthBytes);
  }

  @Override
  public void makeDurable(long upTo) throws IOException {
    device.orElseThrow().flush();
    record = record.durable(upTo, time.now());
    file.publish(record);
  }

  /**
   * Completes the target and records this durably. Idempotent.
   *
   * @throws RefusedException if something else has been created at the path in the meantime
   */
  public void finish() throws RefusedException, IOException {
    if (complete()) return;
    if (device.isPresent()) device.get().flush();
    ending.complete(record, device);
    record = record.complete(time.now());
    file.publish(record);
    ending.tidy();
  }

  @Override
  public void close() throws IOException {
    try {
      if (device.isPresent()) device.get().close();
    } finally {
      ending.closed();
    }
  }
}

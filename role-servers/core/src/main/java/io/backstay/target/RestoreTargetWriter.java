package io.backstay.target;

import io.backstay.metadata.MetadataFile;
import io.backstay.model.BackstayException;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Env;
import io.backstay.transfer.DeviceSink;
import io.backstay.transfer.RangeSink;
import io.backstay.wire.Message;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** An open restore target. It resumes where the last attempt stopped. */
public final class RestoreTargetWriter implements RangeSink, AutoCloseable {

  interface Finisher {
    /** Once all data is durable, gives the target its final name or writes its first MiB. */
    void complete(RestoreTargetRecord record, Optional<BlockDevice> device)
        throws BackstayException, IOException;

    /** Called when the target is recorded as complete: deletes the temporary files. */
    void cleanUp() throws IOException;

    void onClosed() throws IOException;
  }

  private final MetadataFile<RestoreTargetRecord> file;
  private final Env env;
  private final Optional<BlockDevice> device;
  private final Optional<DeviceSink> sink;
  private final Finisher finisher;
  private RestoreTargetRecord record;

  /**
   * @param device empty if everything is written
   */
  RestoreTargetWriter(
      MetadataFile<RestoreTargetRecord> file,
      RestoreTargetRecord record,
      Env env,
      Optional<BlockDevice> device,
      Finisher finisher) {
    this.file = file;
    this.record = record;
    this.env = env;
    this.device = device;
    this.sink = device.map(open -> new DeviceSink(open, record.before()));
    this.finisher = finisher;
  }

  public boolean isComplete() {
    return record.progress() == RestoreTargetRecord.Phase.COMPLETE;
  }

  /** All data before this offset is durable. */
  public long resumeOffset() {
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
    record = record.durable(upTo, env.now());
    file.writeDurably(record);
  }

  /**
   * Completes the target and records this durably. Idempotent.
   *
   * @throws BackstayException if something else has been created at the path in the meantime
   */
  public void finish() throws BackstayException, IOException {
    if (isComplete()) return;
    if (device.isPresent()) device.get().flush();
    finisher.complete(record, device);
    record = record.asComplete(env.now());
    file.writeDurably(record);
    finisher.cleanUp();
  }

  @Override
  public void close() throws IOException {
    try {
      if (device.isPresent()) device.get().close();
    } finally {
      finisher.onClosed();
    }
  }
}

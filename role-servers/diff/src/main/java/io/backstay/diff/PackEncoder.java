package io.backstay.diff;

import io.backstay.diff.DiffPackBuilder.RecordInput;
import io.backstay.platform.BackgroundTask;
import io.backstay.platform.Env;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Builds packs from parts, in order. All implementations produce the same packs. */
sealed interface PackEncoder extends AutoCloseable {
  /** Receives each complete pack, in order. The pack's memory is reused afterwards. */
  interface PackConsumer {
    void accept(DiffPackBuilder pack) throws IOException;
  }

  /** The caller may change the part's data after this returns. */
  void put(RecordInput recordInput, PackConsumer consumer) throws IOException;

  /** The part's data must not change before {@link #finish}. */
  void putNoCopy(RecordInput recordInput, PackConsumer consumer) throws IOException;

  void finish(PackConsumer consumer) throws IOException;

  @Override
  void close();

  /** Compresses in the caller's thread. */
  final class Serial implements PackEncoder {
    private final DiffPackBuilder slot;

    Serial(DiffPackBuilder slot) {
      this.slot = slot;
    }

    @Override
    public void put(RecordInput recordInput, PackConsumer consumer) throws IOException {
      if (slot.wouldOverflow(recordInput.rawBytes())) finish(consumer);
      slot.put(recordInput);
      if (slot.isFull()) finish(consumer);
    }

    @Override
    public void putNoCopy(RecordInput recordInput, PackConsumer consumer) throws IOException {
      put(recordInput, consumer);
    }

    @Override
    public void finish(PackConsumer consumer) throws IOException {
      if (slot.isEmpty()) return;
      slot.encode();
      consumer.accept(slot);
      slot.clear();
    }

    @Override
    public void close() {
      slot.close();
    }
  }

  /** Compresses several packs in parallel, in its own threads. */
  final class Parallel implements PackEncoder {
    private final Env env;
    private final Deque<PendingPack> busy = new ArrayDeque<>();
    private final Deque<DiffPackBuilder> idle = new ArrayDeque<>();
    private DiffPackBuilder filling;

    private record PendingPack(DiffPackBuilder slot, BackgroundTask compressing) {}

    /**
     * @param slots at least two; one is filled while the others are compressed
     */
    Parallel(Env env, List<DiffPackBuilder> slots) {
      if (slots.size() < 2) throw new IllegalArgumentException(slots.size() + " packs at a time");
      this.env = env;
      this.idle.addAll(slots);
      this.filling = idle.pop();
    }

    @Override
    public void put(RecordInput recordInput, PackConsumer consumer) throws IOException {
      if (filling.wouldOverflow(recordInput.rawBytes())) begin(consumer);
      filling.putCopy(recordInput);
      if (filling.isFull()) begin(consumer);
    }

    @Override
    public void putNoCopy(RecordInput recordInput, PackConsumer consumer) throws IOException {
      if (filling.wouldOverflow(recordInput.rawBytes())) begin(consumer);
      filling.putNoCopy(recordInput);
      if (filling.isFull()) begin(consumer);
    }

    private void begin(PackConsumer consumer) throws IOException {
      busy.addLast(
          new PendingPack(filling, new BackgroundTask("compressing a pack", filling::encode, env)));
      if (idle.isEmpty()) takeOldest(consumer);
      filling = idle.pop();
    }

    private void takeOldest(PackConsumer consumer) throws IOException {
      PendingPack oldest = busy.getFirst();
      oldest.compressing.await();
      consumer.accept(oldest.slot);
      oldest.slot.clear();
      idle.push(busy.removeFirst().slot);
    }

    @Override
    public void finish(PackConsumer consumer) throws IOException {
      if (!filling.isEmpty()) begin(consumer);
      while (!busy.isEmpty()) takeOldest(consumer);
    }

    /** Waits for the threads to exit before closing their codecs. */
    @Override
    public void close() {
      while (!busy.isEmpty()) {
        busy.getFirst().compressing.awaitQuietly();
        idle.push(busy.removeFirst().slot);
      }
      idle.forEach(DiffPackBuilder::close);
      filling.close();
    }
  }
}

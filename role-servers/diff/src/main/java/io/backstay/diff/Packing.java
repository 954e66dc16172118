package io.backstay.diff;

import io.backstay.diff.PackSlot.Part;
import io.backstay.seam.BackgroundTask;
import io.backstay.seam.Time;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Builds packs from parts, in order. All implementations produce the same packs. */
sealed interface Packing extends AutoCloseable {
  /** Receives each complete pack, in order. The pack's memory is reused afterwards. */
  interface Ready {
    void take(PackSlot pack) throws IOException;
  }

  /** The caller may change the part's data after this returns. */
  void put(Part part, Ready ready) throws IOException;

  /** The part's data must not change before {@link #finish}. */
  void putLasting(Part part, Ready ready) throws IOException;

  void finish(Ready ready) throws IOException;

  @Override
  void close();

  /** Compresses in the caller's thread. */
  final class Alone implements Packing {
    private final PackSlot slot;

    Alone(PackSlot slot) {
      this.slot = slot;
    }

    @Override
    public void put(Part part, Ready ready) throws IOException {
      if (slot.isFullBefore(part.rawBytes())) finish(ready);
      slot.put(part);
      if (slot.isFull()) finish(ready);
    }

    @Override
    public void putLasting(Part part, Ready ready) throws IOException {
      put(part, ready);
    }

    @Override
    public void finish(Ready ready) throws IOException {
      if (slot.isEmpty()) return;
      slot.encode();
      ready.take(slot);
      slot.clear();
    }

    @Override
    public void close() {
      slot.close();
    }
  }

  /** Compresses several packs in parallel, in its own threads. */
  final class Beside implements Packing {
    private final Time time;
    private final Deque<Helped> busy = new ArrayDeque<>();
    private final Deque<PackSlot> idle = new ArrayDeque<>();
    private PackSlot filling;

    private record Helped(PackSlot slot, BackgroundTask compressing) {}

    /**
     * @param slots at least two; one is filled while the others are compressed
     */
    Beside(Time time, List<PackSlot> slots) {
      if (slots.size() < 2) throw new IllegalArgumentException(slots.size() + " packs at a time");
      this.time = time;
      this.idle.addAll(slots);
      this.filling = idle.pop();
    }

    @Override
    public void put(Part part, Ready ready) throws IOException {
      if (filling.isFullBefore(part.rawBytes())) begin(ready);
      filling.putLater(part);
      if (filling.isFull()) begin(ready);
    }

    @Override
    public void putLasting(Part part, Ready ready) throws IOException {
      if (filling.isFullBefore(part.rawBytes())) begin(ready);
      filling.putLasting(part);
      if (filling.isFull()) begin(ready);
    }

    private void begin(Ready ready) throws IOException {
      busy.addLast(
          new Helped(filling, new BackgroundTask("compressing a pack", filling::encode, time)));
      if (idle.isEmpty()) takeOldest(ready);
      filling = idle.pop();
    }

    private void takeOldest(Ready ready) throws IOException {
      Helped oldest = busy.getFirst();
      oldest.compressing.await();
      ready.take(oldest.slot);
      oldest.slot.clear();
      idle.push(busy.removeFirst().slot);
    }

    @Override
    public void finish(Ready ready) throws IOException {
      if (!filling.isEmpty()) begin(ready);
      while (!busy.isEmpty()) takeOldest(ready);
    }

    /** Waits for the threads to exit before closing their codecs. */
    @Override
    public void close() {
      while (!busy.isEmpty()) {
        busy.getFirst().compressing.end();
        idle.push(busy.removeFirst().slot);
      }
      idle.forEach(PackSlot::close);
      filling.close();
    }
  }
}

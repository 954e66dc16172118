package io.backstay.storage.continuous;

import io.backstay.platform.BufferPool;
import io.backstay.server.ServerContext;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;

/**
 * The resources that all continuous VMs of a storage server share.
 *
 * @param cpu charged with the elapsed time of each cycle, because most of its work is done in other
 *     processes
 * @param cycles limits the concurrent cycles, and with them the scratch space
 * @param buffers one for each concurrent cycle
 */
record SharedCaptureResources(
    TimeBudget cpu, Semaphore cycles, BufferPool buffers, Map<String, ArchiveChannels> archives) {
  private static final double CPU_SHARE = 0.1;
  private static final int CYCLES_MAX = 2;

  static SharedCaptureResources of(ServerContext context) {
    return new SharedCaptureResources(
        new TimeBudget(context.env(), CPU_SHARE * Runtime.getRuntime().availableProcessors()),
        new Semaphore(CYCLES_MAX, true),
        context.newBufferPool(CYCLES_MAX, SpoolFile.MEMORY_BYTES),
        new ConcurrentHashMap<>());
  }
}

package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeRecord;
import io.backstay.storage.continuous.ChangeCapture;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.VmCommand;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** The virtual machines on a storage server's host. */
public interface VmHost {
  /** For a server that does not look for virtual machines. */
  VmHost NONE = new VmHost() {};

  /**
   * Resumes unfinished restores.
   *
   * @param records supplies the volumes that the server has
   */
  default void recoverAtStartup(Supplier<List<VolumeRecord>> records) throws IOException {}

  /** Restored VMs that still read from an archive wait until the server is back. */
  default void stop() {}

  default Reply handle(VmCommand command)
      throws BackstayException, IOException, InterruptedException {
    if (command instanceof VmCommand.ListVms)
      return Reply.Vms.unavailable("this server does not manage VMs", false, List.of());
    throw ErrorCode.UNSUPPORTED.exception("this server does not manage VMs");
  }

  /** Creates the capture for a VM that is backed up continuously. The VM need not exist. */
  default ChangeCapture newCapture(String uuid) {
    throw new UnsupportedOperationException("this server does not manage VMs");
  }

  /** Registers the metrics, and returns the task that refreshes them. */
  default Runnable registerMetrics(MeterRegistry registry) {
    return () -> {};
  }

  /** What is wrong with the given VM disks, by volume. Does not wait long for libvirt. */
  default Map<String, ReportedProblem> findDiskProblems(List<VolumeRecord> disks)
      throws InterruptedException {
    return Map.of();
  }
}

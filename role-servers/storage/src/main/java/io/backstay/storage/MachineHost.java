package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** The virtual machines on a storage server's host. */
public interface MachineHost {
  /** For a server that does not look for virtual machines. */
  MachineHost NONE = new MachineHost() {};

  /**
   * Resumes unfinished restores.
   *
   * @param records supplies the volumes that the server has
   */
  default void start(Supplier<List<ProtectionRecord>> records) throws IOException {}

  /** Restored VMs that still read from an archive wait until the server is back. */
  default void stop() {}

  default Reply answer(MachineCommand command)
      throws RefusedException, IOException, InterruptedException {
    if (command instanceof MachineCommand.ListMachines)
      return Reply.Machines.unknown("this server does not manage VMs", false, List.of());
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server does not manage VMs");
  }

  /** Registers the metrics, and returns the task that refreshes them. */
  default Runnable measure(MeterRegistry registry) {
    return () -> {};
  }

  /** What is wrong with the given VM disks, by volume. Does not wait long for libvirt. */
  default Map<String, ReportedProblem> troubles(List<ProtectionRecord> disks)
      throws InterruptedException {
    return Map.of();
  }
}

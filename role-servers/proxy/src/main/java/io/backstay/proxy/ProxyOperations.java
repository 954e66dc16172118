package io.backstay.proxy;

import io.backstay.model.OperationKind;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.GrantUse;
import io.backstay.volume.OperationRole;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.Task.Assigned;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Collection;

/** The proxy's operations. The only one is removing a volume. */
record ProxyOperations(
    RoleParts parts, VolumeStore<ProxyVolume> store, ProxyVolumes volumes, WlogIntakes intakes)
    implements OperationRole<ProxyVolume>, Task<ProxyVolume, Work.ClearVolume> {
  @Override
  public Assigned<ProxyVolume, ?> assign(Work work) throws RefusedException {
    if (work instanceof Work.ClearVolume clear) return new Assigned<>(this, clear);
    throw OperationRole.notHere("a proxy", work);
  }

  @Override
  public ProxyVolume admit(
      ProxyVolume before, Command.Start start, Collection<OperationKind> running)
      throws RefusedException, IOException {
    Assigned<ProxyVolume, ?> assigned = assign(start.work());
    ProxyVolume.TABLE.admit(start.volume(), before.state(), start.work().kind(), running);
    return assigned.admit(before, start);
  }

  @Override
  public ProxyVolume admit(ProxyVolume before, Command.Start start, Work.ClearVolume clear)
      throws RefusedException {
    boolean holdsDiffs =
        volumes.find(start.volume()).map(volume -> volume.spool().count() > 0).orElse(false);
    return holdsDiffs ? new GrantUse(parts).use(before, start, clear) : before;
  }

  @Override
  public Conclusion<ProxyVolume> attempt(RunningOperation operation, Work.ClearVolume clear)
      throws IOException, InterruptedException {
    String volume = operation.volume();
    intakes.displace(volume);
    long bytes = volumes.find(volume).map(one -> one.spool().bytes()).orElse(0L);
    // Clear the record first, so that a late request cannot reopen the volume.
    store.update(volume, ProxyVolume::clear);
    volumes.forget(volume);
    return new Conclusion<>(new WorkResult.VolumeCleared(0, bytes), ProxyVolume::clear);
  }
}

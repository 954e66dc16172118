package io.backstay.vm;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.ChangeStamp;
import io.backstay.storage.continuous.ChangeCapture;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;

/** Reads the {@link VmConfigBundle} of a VM on this host. */
final class VmConfigSource {
  private final Libvirt.VmDescription described;
  private final VmAuxiliaryFiles stateFiles;
  private final Set<String> disks;

  /**
   * @param excluded the parts to leave out
   * @param disks the disks that belong to the moment
   */
  VmConfigSource(
      Libvirt.VmDescription described,
      Libvirt.StateDirectories directories,
      Set<String> excluded,
      Set<String> disks)
      throws IOException {
    this.described = described;
    this.stateFiles = VmAuxiliaryFiles.of(described.current(), directories, excluded);
    this.disks = disks;
  }

  VirtualMachine vm() {
    return described.vm();
  }

  VmConfigBundle read() throws IOException {
    SortedMap<String, byte[]> files = stateFiles.read();
    if (described.autostart()) files.put(VmConfigBundle.AUTOSTART, new byte[0]);
    return new VmConfigBundle(described.definition(), Optional.of(disks), files);
  }

  /** Changes whenever the bundle does. Reads no files. */
  ChangeStamp stamp() throws IOException {
    return new ChangeStamp(
        Cbor.hash(
            List.of(
                described.definition().xml(),
                described.autostart(),
                List.copyOf(disks),
                stateFiles.versions())));
  }

  /**
   * The whole bundle if anything in it has changed, and otherwise nothing.
   *
   * @param buffer its capacity must divide the bundle's size
   */
  ChangeCapture.DiskChanges changesSince(ChangeStamp earlier, ByteBuffer buffer)
      throws IOException {
    ChangeStamp stamp = stamp(); // taken first, so that a change during the read is noticed later
    if (stamp.equals(earlier)) return new ChangeCapture.DiskChanges(stamp, _ -> {});
    BlockDevice bundle = read().asBlockDevice();
    return new ChangeCapture.DiskChanges(
        stamp,
        sink -> {
          long at = 0;
          for (; bundle.nextDataOffset(at) < bundle.sizeBytes(); at += buffer.capacity()) {
            bundle.read(at, buffer.clear());
            sink.write(at, buffer.flip());
          }
          sink.zero(at, bundle.sizeBytes() - at);
        });
  }
}

package io.backstay.host.vm;

import io.backstay.host.vm.Definition.NewDisk;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/**
 * The virtual machine that gets the restored disks: a new one, or the original, which must be off.
 *
 * @param former definition of the original; empty if this host does not have the VM
 */
record RestoredMachine(
    Libvirt libvirt, String name, Optional<String> uuid, Optional<Definition> former) {

  /** A new VM alongside the original. */
  static RestoredMachine beside(Libvirt libvirt, String name) throws RefusedException, IOException {
    requireFreeName(libvirt, name, Optional.empty(), "choose another name with --as");
    return new RestoredMachine(libvirt, name, Optional.empty(), Optional.empty());
  }

  /**
   * The original VM.
   *
   * @param name the name that the operator typed; empty if the operator typed the UUID
   * @param formerName the name in the backup; used if this host does not have the VM
   */
  static RestoredMachine original(
      Libvirt libvirt, String uuid, Optional<String> name, String formerName)
      throws RefusedException, IOException {
    Optional<VirtualMachine> there = libvirt.machine(uuid);
    if (there.isPresent() && name.filter(typed -> !typed.equals(there.get().name())).isPresent())
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the virtual machine has been renamed")
              .attempted("restore %s in place".formatted(name.get()))
              .found("it is now named " + there.get().name())
              .next(
                  "to restore the renamed VM: backstay vm restore %s --in-place".formatted(uuid)));
    RestoredMachine original =
        new RestoredMachine(
            libvirt,
            there.map(VirtualMachine::name).or(() -> name).orElse(formerName),
            Optional.of(uuid),
            there.isPresent() ? Optional.of(libvirt.definition(uuid)) : Optional.empty());
    original.requireOff();
    requireFreeName(
        libvirt, original.name, original.uuid, "to restore it as a new VM, use --as NAME");
    return original;
  }

  private static void requireFreeName(
      Libvirt libvirt, String name, Optional<String> uuid, String next)
      throws RefusedException, IOException {
    for (VirtualMachine machine : libvirt.machines())
      if (machine.name().equals(name) && !uuid.equals(Optional.of(machine.uuid())))
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.ALREADY_EXISTS, "a virtual machine with that name already exists")
                .attempted("restore a VM as " + name)
                .found("its UUID is " + machine.uuid())
                .next(next));
  }

  /**
   * The VM must be off: a running VM writes to its disks, and a VM with saved memory would resume
   * in a state that does not match the restored disks.
   */
  private void requireOff() throws RefusedException, IOException {
    if (uuid.isEmpty()) return;
    Optional<VirtualMachine> machine = libvirt.machine(uuid.get());
    if (machine.filter(VirtualMachine::isRunning).isPresent())
      throw refused("it is running", "shut down the VM first: virsh shutdown " + name);
    if (machine.isPresent() && libvirt.hasSavedMemory(uuid.get()))
      throw refused(
          "libvirt has a saved memory state for the VM, which would not match the restored disks",
          "start the VM and shut it down, or discard the saved state: virsh managedsave-remove "
              + name);
  }

  private RefusedException refused(String found, String next) {
    return new RefusedException(
        Refusal.of(RefusalCode.IN_USE, "the virtual machine must be shut down")
            .attempted("restore %s in place".formatted(name))
            .found(found)
            .next(next));
  }

  /** Attaches the restored disks to the VM. Its current disks are not modified. */
  void define(Definition then, Map<String, NewDisk> disks) throws RefusedException, IOException {
    requireOff(); // The VM may have been started while the data was being copied.
    libvirt.define(
        uuid.isPresent() ? then.withDisks(name, disks, present()) : then.copy(name, disks));
  }

  /** Read again, because somebody may have attached a disk while the data was being copied. */
  private Optional<Definition> present() throws IOException {
    return libvirt.machine(uuid.orElseThrow()).isPresent()
        ? Optional.of(libvirt.definition(uuid.get()))
        : Optional.empty();
  }

  void undo() throws IOException {
    if (former.isPresent()) libvirt.define(former.get());
    else libvirt.undefine(name);
  }
}

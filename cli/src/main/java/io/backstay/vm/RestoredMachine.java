package io.backstay.vm;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.vm.Definition.NewDisk;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/**
 * The virtual machine that gets the restored disks: a new one, or the original while it is off.
 *
 * @param former definition of the original; empty if this host does not have the machine
 */
record RestoredMachine(
    Libvirt libvirt, String name, Optional<String> uuid, Optional<Definition> former) {

  /** A new one beside the original. */
  static RestoredMachine beside(Libvirt libvirt, String name) throws RefusedException, IOException {
    requireFreeName(libvirt, name, Optional.empty(), "choose another name with --as");
    return new RestoredMachine(libvirt, name, Optional.empty(), Optional.empty());
  }

  /**
   * The original.
   *
   * @param name that the operator typed; empty if that was the UUID
   * @param formerName in the backup; used if this host does not have the machine
   */
  static RestoredMachine original(
      Libvirt libvirt, String uuid, Optional<String> name, String formerName)
      throws RefusedException, IOException {
    Optional<VirtualMachine> there = libvirt.machine(uuid);
    if (there.isPresent() && name.filter(typed -> !typed.equals(there.get().name())).isPresent())
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the virtual machine has been renamed")
              .attempted("restore %s in place".formatted(name.get()))
              .found("it is now called " + there.get().name())
              .next("if you mean that machine: backstay vm restore %s --in-place".formatted(uuid)));
    RestoredMachine original =
        new RestoredMachine(
            libvirt,
            there.map(VirtualMachine::name).or(() -> name).orElse(formerName),
            Optional.of(uuid),
            there.isPresent() ? Optional.of(libvirt.definition(uuid)) : Optional.empty());
    original.requireOff();
    requireFreeName(libvirt, original.name, original.uuid, "restore it as a new one: --as NAME");
    return original;
  }

  private static void requireFreeName(
      Libvirt libvirt, String name, Optional<String> uuid, String next)
      throws RefusedException, IOException {
    for (VirtualMachine machine : libvirt.machines())
      if (machine.name().equals(name) && !uuid.equals(Optional.of(machine.uuid())))
        throw new RefusedException(
            Refusal.of(RefusalCode.ALREADY_EXISTS, "there is another virtual machine of that name")
                .attempted("restore a VM as " + name)
                .found("its UUID is " + machine.uuid())
                .next(next));
  }

  /**
   * A running machine writes to its disks, and one with saved memory would go on with data that are
   * not on the restored ones.
   */
  private void requireOff() throws RefusedException, IOException {
    if (uuid.isEmpty()) return;
    Optional<VirtualMachine> machine = libvirt.machine(uuid.get());
    if (machine.filter(VirtualMachine::isRunning).isPresent())
      throw refused("it is running", "shut it down first: virsh shutdown " + name);
    if (machine.isPresent() && libvirt.hasSavedMemory(uuid.get()))
      throw refused(
          "libvirt has saved its memory, which does not fit the restored disks",
          "start it and shut it down, or discard its memory: virsh managedsave-remove " + name);
  }

  private RefusedException refused(String found, String next) {
    return new RefusedException(
        Refusal.of(RefusalCode.IN_USE, "the virtual machine must be off")
            .attempted("restore %s in place".formatted(name))
            .found(found)
            .next(next));
  }

  /** Gives it the disks. Those that it has now stay as they are. */
  void define(Definition then, Map<String, NewDisk> disks) throws RefusedException, IOException {
    requireOff(); // It may have been started while the data were copied.
    libvirt.define(
        uuid.isPresent() ? then.withDisks(name, disks, present()) : then.copy(name, disks));
  }

  /** Read again, because somebody may have attached a disk while the data was copied. */
  private Optional<Definition> present() throws IOException {
    return libvirt.machine(uuid.orElseThrow()).isPresent()
        ? Optional.of(libvirt.definition(uuid.get()))
        : Optional.empty();
  }

  /** As before {@link #define}. */
  void undo() throws IOException {
    if (former.isPresent()) libvirt.define(former.get());
    else libvirt.undefine(name);
  }
}

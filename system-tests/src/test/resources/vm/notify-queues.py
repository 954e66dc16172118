"""Signals the eventfds of the QEMU process with the given pid, as KVM does for a guest. Ends with that process."""
import ctypes, os, select, sys

# Python has no pidfd_getfd, and some builds, such as conda-forge's, have no pidfd_open either.
PIDFD_OPEN, PIDFD_GETFD = 434, 438
syscall = ctypes.CDLL(None).syscall
descriptors = f"/proc/{sys.argv[1]}/fd"
qemu = syscall(PIDFD_OPEN, int(sys.argv[1]), 0)
numbers = sorted(int(fd) for fd in os.listdir(descriptors) if "eventfd" in os.readlink(f"{descriptors}/{fd}"))
events = [syscall(PIDFD_GETFD, qemu, fd, 0) for fd in numbers[-6:]]
while not select.select([qemu], [], [], 0.001)[0]:
    for event in events:
        os.eventfd_write(event, 1)

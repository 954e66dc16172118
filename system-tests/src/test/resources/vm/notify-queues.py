"""Signals the eventfds of the QEMU process with the given pid, as KVM does for a guest. Ends with that process."""
import ctypes, os, select, sys

PIDFD_GETFD = 438
descriptors = f"/proc/{sys.argv[1]}/fd"
qemu = os.pidfd_open(int(sys.argv[1]))
numbers = sorted(int(fd) for fd in os.listdir(descriptors) if "eventfd" in os.readlink(f"{descriptors}/{fd}"))
events = [ctypes.CDLL(None).syscall(PIDFD_GETFD, qemu, fd, 0) for fd in numbers[-6:]]
while not select.select([qemu], [], [], 0.001)[0]:
    for event in events:
        os.eventfd_write(event, 1)

/** Disks of running VMs: libvirt lists them, and QEMU serves a point-in-time view. */
package io.backstay.vm;

/** Disks of running VMs: libvirt lists them, and QEMU serves a point-in-time view (V rules). */
package io.backstay.vm;

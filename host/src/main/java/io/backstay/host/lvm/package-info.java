/** Snapshots from which plain volumes on LVM are backed up. */
package io.backstay.host.lvm;

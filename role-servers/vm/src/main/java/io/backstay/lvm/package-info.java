/** Temporary LVM snapshots, which let a backup read a logical volume that is in use. */
package io.backstay.lvm;

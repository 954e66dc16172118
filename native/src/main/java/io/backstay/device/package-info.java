/**
 * The Linux implementations of {@link io.backstay.seam.BlockDevice}, {@link
 * io.backstay.seam.DeviceProvider} and {@link io.backstay.seam.Directory}: direct IO, sparse files,
 * block devices, reflinks and change detection. All system calls that the JDK lacks are in {@code
 * Syscalls}.
 */
package io.backstay.device;

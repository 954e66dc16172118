/**
 * The Linux implementations of {@link io.backstay.platform.BlockDevice}, {@link
 * io.backstay.platform.DeviceProvider} and {@link io.backstay.platform.Directory}: direct IO,
 * sparse files, block devices, reflinks and change detection. All system calls that the JDK lacks
 * are in {@code Syscalls}.
 */
package io.backstay.device;

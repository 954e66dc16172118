/**
 * Logged volumes as block devices of their own host. {@link
 * io.backstay.host.attach.AttachmentRegistry} carries out the administrator's commands. In the
 * storage server, {@link io.backstay.host.attach.AttachmentController} creates the devices and
 * keeps them connected.
 */
package io.backstay.host.attach;

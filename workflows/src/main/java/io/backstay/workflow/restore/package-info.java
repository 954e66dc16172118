/** Workflows that write a restore point to a file, a device or the volume itself. */
package io.backstay.workflow.restore;

/**
 * The recovery procedures. Start with {@link
 * io.backstay.workflow.recovery.RecoverGroupWorkflowImpl} for servers and disks, and {@link
 * io.backstay.workflow.recovery.RecoverWorkflowImpl} for the data of a volume.
 */
package io.backstay.workflow.recovery;

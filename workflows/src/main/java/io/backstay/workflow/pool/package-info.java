/** Workflows for the disks and files of an archive's pool. */
package io.backstay.workflow.pool;

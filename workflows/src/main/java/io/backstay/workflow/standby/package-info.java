/** Workflows for a volume's second storage server. */
package io.backstay.workflow.standby;

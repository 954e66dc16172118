/** Workflows that check stored data against its checksums or its source. */
package io.backstay.workflow.verification;

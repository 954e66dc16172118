/** Workflows that copy restore points to another archive or a bucket. */
package io.backstay.workflow.replication;

/** Workflows that add, change and delete volumes. */
package io.backstay.workflow.volume;

/** Workflows that change which servers hold a volume. */
package io.backstay.workflow.placement;

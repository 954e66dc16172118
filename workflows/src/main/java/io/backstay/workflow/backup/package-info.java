/** Workflows that create restore points. */
package io.backstay.workflow.backup;

/** Workflows that remove restore points. */
package io.backstay.workflow.retention;

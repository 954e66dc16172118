/** Runs the same workflow for many volumes, as schedules do. */
package io.backstay.workflow.batch;

/**
 * The Temporal workflows, with one subpackage per subject. {@code XWorkflow} declares a workflow
 * with its input and result, {@code XWorkflowImpl} has its steps, and {@code XPlan} is the decision
 * that it records. {@link io.backstay.workflow.RunType} lists them all.
 *
 * <p>Workflow code contains only sequencing, timers and compensation, so that it replays
 * identically.
 */
package io.backstay.workflow;

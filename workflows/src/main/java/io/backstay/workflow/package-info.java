/**
 * The workflows, which define the step order, timers and rollback of every multi-step operation
 * (rule F2). Their names, inputs and results are a public interface and must stay compatible.
 */
package io.backstay.workflow;

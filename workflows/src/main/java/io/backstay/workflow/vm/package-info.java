/** Workflows that restore and rehearse virtual machines. */
package io.backstay.workflow.vm;

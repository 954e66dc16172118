/**
 * What all workflows share: inputs, progress, reservations, operations at servers, and child runs.
 */
package io.backstay.workflow.core;

/**
 * Commands for the group as a whole and for its volumes: start and stop the group, show its state,
 * and add, change and remove volumes.
 */
package io.backstay.cli.administration;

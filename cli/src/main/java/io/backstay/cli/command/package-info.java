/**
 * Common parts of the commands: options, the connection to the group, confirmation, and starting
 * and following a run. The command packages depend on this one, never the reverse.
 */
package io.backstay.cli.command;

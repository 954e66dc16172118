/** Registers the commands that need no group. */
package io.backstay.cli.tool;

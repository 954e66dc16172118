/** The command that sets the hooks of a volume. */
package io.backstay.cli.hook;

/** Commands for the group's Temporal server. */
package io.backstay.cli.temporal;

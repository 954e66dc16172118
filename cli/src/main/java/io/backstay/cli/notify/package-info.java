/** The commands for notifications. */
package io.backstay.cli.notify;

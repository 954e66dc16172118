/** Commands that list, change and run servers. */
package io.backstay.cli.server;

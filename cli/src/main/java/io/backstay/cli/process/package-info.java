/** The processes of the group. Each runs one server and writes a log. */
package io.backstay.cli.process;

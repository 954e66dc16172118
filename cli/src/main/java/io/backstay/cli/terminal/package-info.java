/** Terminal input and output: tables, progress, errors, sizes and times. Needs no group. */
package io.backstay.cli.terminal;

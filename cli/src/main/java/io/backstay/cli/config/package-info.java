/** The commands that export, compare and apply a group as a file. */
package io.backstay.cli.config;

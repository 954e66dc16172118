/** The main class, which registers all commands. No other package depends on this one. */
package io.backstay.cli;

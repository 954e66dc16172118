/** Links and tokens for the web console and the HTTP API. */
package io.backstay.cli.console;

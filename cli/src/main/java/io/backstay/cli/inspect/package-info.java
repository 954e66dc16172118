/**
 * Read-only inspection of files and devices in Backstay and walb formats: shows their content and
 * any errors. Field names match those of walb.
 */
package io.backstay.cli.inspect;

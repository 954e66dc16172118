/** The commands for the nodes of the catalog. */
package io.backstay.cli.catalog;

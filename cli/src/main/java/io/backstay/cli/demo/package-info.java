/**
 * The demo: it shows how Backstay protects volumes, using only this host. It kills servers,
 * destroys data and compares the restored data.
 */
package io.backstay.cli.demo;

/**
 * Starts a scratch group, writes to its volumes, kills its servers and verifies every byte. Used by
 * the demo, the drills and the tests.
 */
package io.backstay.cli.harness;

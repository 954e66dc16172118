/**
 * End-to-end tests with a group of real processes and a real Temporal server. They use the same
 * commands as an administrator, and kill processes with SIGKILL.
 */
package io.backstay.e2e;

/** Recovers a dqlite cluster that has lost its majority. */
package io.backstay.workflow.dqlite;

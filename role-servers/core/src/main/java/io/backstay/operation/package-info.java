/**
 * The state and operations of one volume on a server: durable metadata, the ledger of operations,
 * the state table, and operations that resume after a restart. Used by both storage servers and
 * archives.
 */
package io.backstay.operation;

/**
 * Logged volumes: write log, tail, checkpoint and redo (rules L1 to L7). Start at {@link
 * io.backstay.storage.log.LoggedVolume}.
 */
package io.backstay.storage.log;

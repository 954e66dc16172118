/**
 * Logged volumes: write log, tail, checkpoint and redo. Start at {@link
 * io.backstay.storage.log.LoggedVolume}.
 */
package io.backstay.storage.log;

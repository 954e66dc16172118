/**
 * A directory that is spread over several disks with an erasure code. Start with {@link
 * io.backstay.pool.Pool}.
 */
package io.backstay.pool;

/**
 * In-memory implementations of the interfaces in {@code io.backstay.platform}: one host's disks
 * ({@link io.backstay.fake.MemoryDisk}) and the network between hosts ({@link
 * io.backstay.fake.MemoryNetworkFabric}). They behave like the real ones. Where the real behaviour
 * is undefined, for example for bytes that were not flushed, a seeded random source decides. They
 * start no threads, read no clock and iterate in a fixed order, so the same seed always gives the
 * same run.
 */
package io.backstay.fake;

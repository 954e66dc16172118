package io.backstay.pool;

import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * What the files of an open pool share.
 *
 * @param writeNumbers gives each write a number that is higher than all before it, also those of
 *     earlier processes
 * @param pendingBytes the memory that all files together use for pending stripes
 */
record PoolContext(
    DiskSet disks,
    MirroredMetadataStore names,
    StripeBatchPool batches,
    OverwriteJournal overwrites,
    LongSupplier writeNumbers,
    AtomicLong pendingBytes) {}

/**
 * An archive's use of buckets: it uploads points, applies retention, watches what is stored and
 * reads points back. Start with {@link io.backstay.archive.bucket.BucketRegistry}. The format
 * itself is in {@code io.backstay.bucket}.
 */
package io.backstay.archive.bucket;

/**
 * The format of a copy in a bucket, and the stores that hold one. Nothing here needs a group, so
 * the command line can restore from a bucket alone. Start with {@link
 * io.backstay.bucket.EncryptedBucket}.
 */
package io.backstay.bucket;

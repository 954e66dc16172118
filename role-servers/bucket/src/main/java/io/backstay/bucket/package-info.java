/**
 * The format of a copy in a bucket, and the stores that hold one (rules Q4 to Q9). Nothing here
 * needs a group, so the command line can restore from a bucket alone. Start with {@link
 * io.backstay.bucket.EncryptedBucket}.
 */
package io.backstay.bucket;

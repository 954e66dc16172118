/** Buckets as the first host manages them, and reading a bucket without any group. */
package io.backstay.host.bucket;

/**
 * Buckets as the first host manages them, and reading a bucket without any group (rules Q6, Q7).
 */
package io.backstay.host.bucket;

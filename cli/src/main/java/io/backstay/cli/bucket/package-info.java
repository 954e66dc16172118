/** Commands for the copy in an S3 bucket or a directory. */
package io.backstay.cli.bucket;

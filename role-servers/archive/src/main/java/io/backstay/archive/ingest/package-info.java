/** Receives full images, hash backups and diffs, and resumes interrupted transfers. */
package io.backstay.archive.ingest;

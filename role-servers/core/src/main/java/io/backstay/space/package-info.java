/**
 * Manages a server's disk space. Limits the space for images and diffs, forecasts when the disk
 * will be full, and keeps a reserve so that a full disk still allows metadata writes, point
 * deletion and restores.
 */
package io.backstay.space;

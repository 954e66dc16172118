/**
 * The archive server: it handles requests, starts operations, and restores and replicates points.
 * The packages images, points, retention, ingest and repair do the rest.
 */
package io.backstay.archive;

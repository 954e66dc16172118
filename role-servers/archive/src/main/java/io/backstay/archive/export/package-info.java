/**
 * Serves points of an archive over NBD immediately, without a restore. Start reading at {@link
 * io.backstay.archive.export.PointExportRegistry}. {@link
 * io.backstay.archive.export.ReadOnlyExport} handles reads, and {@link
 * io.backstay.archive.export.WritableExport} handles writes.
 */
package io.backstay.archive.export;

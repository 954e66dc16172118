/**
 * Transfers whole volumes and images. {@link io.backstay.transfer.RangePrefetcher} reads a few
 * ranges ahead, {@link io.backstay.transfer.ImageSender} sends them in address order, and {@link
 * io.backstay.transfer.RangeWriter} writes several in parallel and makes them durable in order.
 * Backup and restore use the same code in both directions.
 */
package io.backstay.transfer;

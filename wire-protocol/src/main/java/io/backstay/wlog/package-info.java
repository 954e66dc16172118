/**
 * The formats of the write log. They match walb's, so walb-tools and Backstay can read each other's
 * files. The formats are the log device ({@link io.backstay.wlog.LogLayout}, {@link
 * io.backstay.wlog.SuperSector}), a pack of the log ({@link io.backstay.wlog.PackHeader}), and the
 * portable stream of packs ({@link io.backstay.wlog.WlogHeader}).
 *
 * <p>Some positions and lengths are not in bytes. A <em>sector</em> is always 512 bytes; the
 * position and length of a write are in sectors. A <em>block</em> is the log's physical block, 512
 * or 4096 bytes; lsids and everything in the ring are in blocks. Integers are little-endian.
 * Unsigned 64-bit values of 2<sup>63</sup> or more are rejected, except for all ones, which means
 * "none".
 */
package io.backstay.wlog;

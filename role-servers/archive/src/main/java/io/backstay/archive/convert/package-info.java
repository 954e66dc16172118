/** Writes the volumes of a stopped archive as raw images and wdiffs. */
package io.backstay.archive.convert;

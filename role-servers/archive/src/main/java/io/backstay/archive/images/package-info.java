/**
 * An archive's full images: their files with checksums, and the metadata that lists them.
 *
 * <p>An image has one <i>section</i> for each 64 MiB. A section is either full, or a <i>patch</i>
 * of a full one, its <i>base</i>. The <i>owner</i> of a base is the image that it was written for;
 * other images hard-link it.
 */
package io.backstay.archive.images;

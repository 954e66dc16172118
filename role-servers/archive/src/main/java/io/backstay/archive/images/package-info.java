/** An archive's full images: their files with checksums, and the metadata that lists them. */
package io.backstay.archive.images;

/** A volume's restorable points: the image and diffs each needs, read as a single image. */
package io.backstay.archive.points;
